package destination

import "github.com/causeway-mesh/causeway/federation"

// Former remembers the redirects and 4xx answers that have grown during a move at the clusters that lose the calls. Callers
// cause those, as a crawler does, so they say nothing against the destination.
type Former struct {
	// peak has, for each class, the answers in which it had its greatest share.
	peak [federation.AnswerFailed]federation.AnswerCounts
}

// Note takes in what those clusters answer at present. usual and rise are as in Answers.Above.
func (f *Former) Note(present, usual Answers, rise float64) {
	grown := comparison{got: present.All, usual: usual.All, rise: rise, proof: Clearly}
	for class := federation.AnswerRedirected; class < federation.AnswerFailed; class++ {
		n, peak := present.All[class], &f.peak[class]
		if grown.test("", n, usual.All[class]).Text != "" && share(n, present.All.Total()) >= share(peak[class], peak.Total()) {
			*peak = present.All
		}
	}
}

// Excuse counts as good those classes of a destination's answers that the former clusters have given about as often.
func (f *Former) Excuse(a Answers, rise float64) Answers {
	got := a.All
	for class := federation.AnswerRedirected; class < federation.AnswerFailed; class++ {
		peak := f.peak[class]
		if peak[class] == 0 || (comparison{got: got, usual: peak, rise: rise, proof: Clearly}).test("", got[class], peak[class]).Text != "" {
			continue
		}
		for _, counts := range []*federation.AnswerCounts{&a.All, &a.Writes} {
			counts[federation.AnswerOK], counts[class] = counts[federation.AnswerOK]+counts[class], 0
		}
	}
	return a
}
