package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// impact ranks findings by what callers feel of them.
type impact uint8

const (
	// unsure is a change that has no known cause, and fails no call.
	unsure impact = iota
	// absorbed are failures that retries or a move keep from the callers.
	absorbed
	slower
	// failing calls have failed, or got no answer.
	failing
)

// finding is one thing that is wrong. A port's diagnosis is that of its heaviest.
type finding struct {
	cause   explain.Cause
	cluster federation.ClusterName
	impact  impact
	// calls is how many calls it has failed, and added how much time it adds to the average call.
	calls uint32
	added time.Duration
	// text is the cause and its evidence, as a sentence.
	text string
	// usual says that it may be what the service always does, so that the baseline learns it.
	usual bool
	// moved says that the text tells only why calls have left the cluster, and what they take now.
	moved bool
	// advisory says that it is no failure, and may be harmless.
	advisory bool
	// kind is that of its failures, and outliers are the pods that account for it. Both may be zero.
	kind     table.ErrorKind
	outliers outliers
	// detail and next are set where neither the kind nor the outliers tell them.
	detail explain.Detail
	next   string
	// recalled is its subject, where an earlier window has shown the kind.
	recalled string
}

// direct says that no service which the pods call can be behind it.
func (f *finding) direct() bool { return wordings[f.kind].direct || f.outliers.Count > 0 }

func heavier(a, b finding) int {
	decided := func(f finding) int {
		if f.cause == explain.CauseUndecided {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(a.impact, b.impact), cmp.Compare(decided(a), decided(b)), cmp.Compare(a.calls, b.calls), cmp.Compare(a.added, b.added))
}

// notable says whether some failures among tries are more than a healthy service has: three and 2 %, or half.
func notable(failed, tries uint32) bool {
	return failed > 0 && (failed >= 3 && 50*failed >= tries || 2*failed >= tries)
}

// examine collects the findings.
func (e *examination) examine() {
	for cluster := range e.requests {
		e.all = e.all.Plus(e.requests[cluster])
	}
	e.calls = max(e.all.Count, e.all.Answers.Total(), 1)
	for _, cluster := range slices.Sorted(maps.Keys(e.requests)) {
		stats := e.requests[cluster]
		e.findFailures(cluster, &stats)
		if cluster != "" {
			e.findSlowness(cluster, &stats)
		}
	}
	for i := range e.decision.Candidates {
		c := &e.decision.Candidates[i]
		if c.Want > 0 || c.Share > 0 || e.port.targets[c.Cluster] != nil && !c.Degraded.IsZero() {
			e.findSlowLink(c.Cluster)
			e.findDegraded(c)
		}
	}
	e.findMove()
	e.findRejections()
	for i := range e.decision.Candidates {
		e.findOutliers(e.decision.Candidates[i].Cluster)
	}
	if left := e.all.Answers[federation.AnswerAbandoned]; e.short != nil && notable(left-min(left, e.all.Split.Unanswered), e.calls) {
		e.add(finding{cause: explain.CauseGateways, cluster: e.in.Self, impact: failing, calls: left, text: e.leftAtGatewaysText(left)})
	}
}

func (e *examination) add(f finding) { e.findings = append(e.findings, f) }

// found says whether a finding at a cluster has a cause of some kind.
func (e *examination) found(cluster federation.ClusterName, is func(explain.Cause) bool) bool {
	return slices.ContainsFunc(e.findings, func(f finding) bool { return f.cluster == cluster && is(f.cause) })
}

// lagging says whether gateways on the way to a cluster are overloaded. Times that are only remainders mean nothing then.
func (e *examination) lagging(cluster federation.ClusterName) bool {
	gateways := func(c explain.Cause) bool { return c == explain.CauseGateways }
	return e.short != nil || e.found(cluster, gateways) || e.found(e.in.Self, gateways)
}

// disturbed says whether the tries at a cluster are unfit for its baseline. Some failures leave the others' times usual.
func (e *examination) disturbed(cluster federation.ClusterName) bool {
	s := e.requests[cluster].Split
	return e.lagging(cluster) || slices.ContainsFunc(e.findings, func(f finding) bool {
		few := f.cause == explain.CausePodsFail && 4*s.Tries.Total() < s.Gateways.Total() || f.cause == explain.CauseDenied || f.cause == explain.CauseRule && !f.kind.IsTimeout()
		return f.cluster == cluster && !f.usual && !few
	})
}

// interrupts says whether the tries at a cluster are unfit for its minute, which is there to find a few slow ones.
// Late gateways do not interrupt it: they take their lateness out of the pods' times.
func (e *examination) interrupts(cluster federation.ClusterName) bool {
	return e.disturbed(cluster) && slices.ContainsFunc(e.findings, func(f finding) bool {
		return f.cluster == cluster && !f.usual && f.cause != explain.CauseGateways && (f.cause != explain.CausePodsSlow || !f.advisory)
	})
}

// causes are those of the failures that each source makes.
var causes = [len(table.Failures{})]explain.Cause{
	table.SourceUnknown: explain.CauseUndecided, table.SourcePod: explain.CausePodsFail, table.SourceLink: explain.CauseLinkFails,
	table.SourceRule: explain.CauseRule, table.SourceGateway: explain.CauseGateways, table.SourcePeer: explain.CauseGateways,
}

// findFailures has a finding for each source that fails the tries at a cluster.
func (e *examination) findFailures(cluster federation.ClusterName, s *table.RequestStats) {
	if notable(s.Denied, e.calls) {
		e.add(finding{cause: explain.CauseDenied, cluster: cluster, impact: failing, calls: s.Denied, text: e.deniedText(s.Denied)})
	}
	calls, tries := s.FailedBy(), triesOf(s)
	for i, cause := range causes {
		source, failed := table.Source(i), max(calls[i], s.Split.Tries[i]) //nolint:gosec // an index of Failures
		if cause == "" || !notable(failed, tries) {
			continue
		}
		f := finding{cause: cause, cluster: cluster, impact: absorbed, calls: calls[i]}
		if notable(calls[i], e.calls) {
			f.impact = failing
		}
		switch l := e.link(cluster); {
		case source == table.SourceGateway, source == table.SourceLink && e.short != nil:
			f.cause, f.cluster = explain.CauseGateways, e.in.Self
		case source == table.SourceUnknown && cluster == "":
			f.cause, f.cluster = e.whyNoTarget()
		case source == table.SourcePod && 2*s.Split.Unanswered >= failed:
			f.cause = e.whySilent(cluster)
		case source == table.SourceLink && l.lossy():
			f.cause = explain.CauseLinkLossy
		case source == table.SourceLink && l.slow():
			f.cause = explain.CauseLinkSlow
		case source == table.SourceLink && f.impact == absorbed && !lately(l.downAt, e.in.Now) && e.drillBehind(&f) == nil:
			e.add(e.pause(cluster, failed, tries))
			continue
		}
		if f.cluster == cluster {
			e.narrow(&f, failed)
			e.keepFailure(&f)
			e.attribute(&f, float64(failed)/float64(max(tries, 1)))
		}
		f.text = e.failureText(&f, failed, tries)
		e.add(f)
	}
}

// pause is the finding for tries that have failed on the way, where neither callers nor heartbeats show a fault.
// A gateway that stands still for a moment fails them as a link does.
func (e *examination) pause(cluster federation.ClusterName, failed, tries uint32) finding {
	return finding{
		cause: explain.CauseUndecided, cluster: cluster, impact: unsure,
		text: fmt.Sprintf("Cause unknown: %d of %d tries at %s were not accepted or were cut in the last 10 s, but its heartbeats are as usual. %s",
			failed, tries, cluster, e.failedText()),
		next: fmt.Sprintf("If this recurs, look for pauses of the gateways of %s, and for a balancer or firewall that drops connections to them.", cluster),
	}
}

// triesOf is about how many tries a cluster has had: its calls, and the failed tries that did not end theirs.
func triesOf(s *table.RequestStats) uint32 {
	tries := max(s.Count, s.Split.Gateways.Total())
	return max(tries, s.Count-min(s.Failed, s.Count)+s.Split.Tries.Total())
}

// whySilent says who leaves accepted tries without an answer. A response that the link has lost looks like none.
func (e *examination) whySilent(cluster federation.ClusterName) explain.Cause {
	if l := e.link(cluster); lately(l.lossyAt, e.in.Now) && l.degraded {
		return explain.CauseLinkLossy
	}
	return explain.CausePodsHang
}

// findSlowness compares the parts of the time at a cluster with its baseline.
func (e *examination) findSlowness(cluster federation.ClusterName, stats *table.RequestStats) {
	s, b := &stats.Split, e.baseline(cluster)
	gateways, link, pod := timesOf(&s.Gateways), timesOf(&s.Link), timesOf(&s.Pod)
	// A gateway that is short of CPU can only estimate its own part. A rise counts if the whole time shows half of it.
	whole := gateways.mean() + link.mean() + pod.mean() - b.gateways.mean() - b.link.mean() - b.pod.mean()
	slow := func(cause explain.Cause, at federation.ClusterName, r rise, part *explain.Part) {
		f := finding{cause: cause, cluster: at, impact: slower, added: time.Duration(float64(r.added) * gateways.total() / float64(e.calls))}
		if cause == explain.CausePodsSlow {
			f.advisory = r.share < fewSlow || r.over > 0
			e.attribute(&f, r.share)
		}
		f.text = e.slownessText(&f, cluster, r, part)
		e.add(f)
	}
	r := gateways.over(&b.gateways, float64(b.windows))
	if waited := gateways.median(0); r.added == 0 && b.gateways.total() < minBaseline && gateways.total() >= minBaseline && waited >= 5*slowMargin {
		r, whole = rise{share: 1, typical: waited, added: waited}, waited // no baseline is needed to call that long
	}
	if r.added > 0 && (e.short != nil || 2*whole >= r.added) {
		at := cluster
		if s.OwnTime >= s.PeerTime {
			at = e.in.Self
		}
		slow(explain.CauseGateways, at, r, partOf(&s.Gateways, &b.gateways))
	}
	if r := link.over(&b.link, float64(b.windows)); r.added > 0 && !e.lagging(cluster) {
		slow(e.whyLinkIsSlow(cluster), cluster, r, partOf(&s.Link, &b.link))
	}
	if e.findSilence(cluster, s, &pod) || !b.knows(&pod, e.in.Now) {
		return
	}
	switch r := pod.over(&b.pod, float64(b.windows)); {
	case r.added == 0 || 2*whole < r.added:
		if r = b.minute.current(&pod); r.added > 0 && podKnown(s) && !e.lagging(cluster) {
			slow(explain.CausePodsSlow, cluster, r, partOf(&s.Pod, &b.pod))
		}
	case podKnown(s):
		slow(explain.CausePodsSlow, cluster, r, partOf(&s.Pod, &b.pod))
	case e.lagging(cluster):
	case e.whyLinkIsSlow(cluster) != explain.CauseUndecided:
		slow(e.whyLinkIsSlow(cluster), cluster, r, partOf(&s.Link, &b.link))
	default:
		e.add(finding{cause: explain.CauseUndecided, cluster: cluster, impact: unsure, added: r.added, text: e.untoldText(cluster, partOf(&s.Pod, &b.pod))})
	}
}

// whyLinkIsSlow asks the heartbeats. Without their word, calls may only have grown, or need more round trips.
func (e *examination) whyLinkIsSlow(cluster federation.ClusterName) explain.Cause {
	switch l := e.link(cluster); {
	case lately(l.lossyAt, e.in.Now):
		return explain.CauseLinkLossy
	case lately(l.slowAt, e.in.Now), l.degraded:
		return explain.CauseLinkSlow
	}
	return explain.CauseUndecided
}

// findSilence says whether more tries than usual get no answer from a cluster's pods. Long polls add to the calls that are
// answered, and a hang takes from them.
func (e *examination) findSilence(cluster federation.ClusterName, s *table.Split, pod *times) bool {
	b, now := e.baseline(cluster), stat.Ratio{Bad: float64(s.Unanswered), All: pod.total()}
	f := finding{cause: explain.CauseUndecided, cluster: cluster, impact: unsure}
	more, answered := now.Share()-b.silence().Share(), now.All-now.Bad
	switch {
	case s.Unanswered < 3:
		return false
	case answered == 0 && b.answered() < 1:
		f.usual = true
	case !b.knows(pod, e.in.Now) || more < minSlowShare || now.Bad < 1.5*float64(b.unanswered/b.windows) || now.Exceeds(atMost(b.silence())) < proof:
		return false
	case b.answered()-answered >= min(more*now.All/2, b.answered()/3):
		f.cause, f.impact, f.calls = e.whySilent(cluster), failing, min(s.Unanswered, e.all.Answers[federation.AnswerAbandoned]+e.all.Failed)
		if !notable(f.calls, e.calls) {
			f.impact = absorbed
		}
		e.narrow(&f, s.Unanswered)
		e.attribute(&f, now.Share())
	}
	f.text = e.silenceText(&f, now, b.silence())
	e.add(f)
	return true
}

// findSlowLink goes by the heartbeats where a cluster has too few tries to show a slow or lossy link, as after calls have left it.
func (e *examination) findSlowLink(cluster federation.ClusterName) {
	l, s := e.link(cluster), e.requests[cluster].Split
	f := finding{cause: explain.CauseLinkSlow, cluster: cluster, impact: slower, added: l.rtt - l.usual.median(0)}
	switch {
	case e.lagging(cluster) || e.found(cluster, explain.Cause.OfLink):
		return
	case l.lossy() && l.degraded:
		f.cause = explain.CauseLinkLossy
	case !l.slow():
		return
	}
	f.text = e.heartbeatText(&f) + e.otherParts(cluster, f.cause)
	if s.Link.Total() == 0 {
		f.impact = absorbed
	}
	e.add(f)
}

// diagnosis is that of the heaviest finding.
func (e *examination) diagnosis() explain.Diagnosis {
	if len(e.findings) == 0 {
		return e.withPool(explain.Diagnosis{Cause: explain.CauseNone, Finding: e.wellText(), At: e.in.Wall})
	}
	f := slices.MaxFunc(e.findings, heavier)
	d := explain.Diagnosis{Cause: f.cause, Cluster: string(f.cluster), Finding: f.text, Next: e.nextStep(&f), At: e.in.Wall}
	if d.Detail, d.Advisory = cmp.Or(f.detail, wordings[f.kind].detail), f.advisory; f.outliers.Count > 0 {
		d.Detail = explain.DetailSomePods
	}
	if f.impact == failing {
		d.Failing = min(1, float64(f.calls)/float64(e.calls))
	}
	if cause, cluster, text := e.blindness(&f); text != "" {
		d.Cause, d.Cluster, d.Finding, d.Next = cause, string(cluster), text+" "+f.text, fmt.Sprintf("Run `causewayctl check` in %s.", cluster)
	}
	if drill := e.drillBehind(&f); drill != nil {
		d.Drill, d.Finding, d.Next = drill.Name, d.Finding+" "+drill.blame(), drill.nextStep()
	}
	return d
}

// outliers is zero unless the cluster has other ready pods.
func (e *examination) outliers(cluster federation.ClusterName) outliers {
	out := outliers{Outliers: e.requests[cluster].Outcomes.Outliers, ready: e.candidate(cluster).Ready}
	if reported := e.ownOutliers[e.decision.Port]; cluster == e.in.Self && len(reported) > 0 && e.in.Pods != nil {
		pods := e.in.Pods(e.decision.Port)
		for _, address := range slices.Sorted(maps.Keys(reported)) {
			o := reported[address]
			if _, ready := slices.BinarySearch(pods.Ready, address); !ready || o.Symptom < out.Symptom {
				continue
			}
			if o.Symptom > out.Symptom {
				out.names = nil
			}
			out.Outliers, out.names = out.With(o), append(out.names, "`"+cmp.Or(pods.Names[address], address)+"`")
		}
	}
	if out.Count == 0 || uint32(out.Count) >= out.ready {
		return outliers{}
	}
	return out
}

// symptomWordings have a symptom's cause, and its verb for one pod and for several.
var symptomWordings = map[table.PodSymptom]struct {
	cause        explain.Cause
	one, several string
}{
	table.PodIsSlow:     {explain.CausePodsSlow, "is slow", "are slow"},
	table.PodDiffers:    {explain.CausePodsReject, "answers with other statuses than the rest", "answer with other statuses than the rest"},
	table.PodFailsCheck: {explain.CausePodsFail, "fails the health check", "fail the health check"},
	table.PodHangs:      {explain.CausePodsHang, "does not answer", "do not answer"},
	table.PodRefuses:    {explain.CausePodsFail, "takes no connections", "take no connections"},
	table.PodFails:      {explain.CausePodsFail, "fails", "fail"},
}

// attribute notes the outliers that account for a finding on a share of a cluster's tries. A pod that fails fast may draw twice its share.
func (e *examination) attribute(f *finding, share float64) {
	o := e.outliers(f.cluster)
	timedOut := f.cause == explain.CausePodsHang && o.Symptom == table.PodFails && f.kind.IsTimeout() // its own gateway counts a timeout as a failure
	fits := timedOut || symptomWordings[o.Symptom].cause == f.cause && o.Symptom != table.PodFailsCheck
	if fits && share <= min(0.8, 2*float64(o.Count)/float64(o.ready)) {
		f.outliers = o
	}
}

// findOutliers has an advisory for pods that differ from the others, where the calls show no trouble, as when those pods are avoided.
func (e *examination) findOutliers(cluster federation.ClusterName) {
	o := e.outliers(cluster)
	if o.Count == 0 || e.lagging(cluster) || e.found(cluster, func(explain.Cause) bool { return true }) {
		return
	}
	f := finding{cause: symptomWordings[o.Symptom].cause, cluster: cluster, impact: absorbed, advisory: true, usual: true, outliers: o}
	if f.text = e.subject(&f) + "."; e.all.Count > 0 {
		f.text += " " + e.failedText()
	}
	e.add(f)
}

// outlierSubject is such as "1 of 3 pods in us-east (`web-0`) fails with 500, and is avoided".
func (e *examination) outlierSubject(f *finding) string {
	o := &f.outliers
	text, verb, is := fmt.Sprintf("%d of %d pods in %s", o.Count, o.ready, f.cluster), symptomWordings[o.Symptom].one, "is"
	if o.Count > 1 {
		verb, is = symptomWordings[o.Symptom].several, "are"
	}
	if len(o.names) > 0 {
		text += " (" + someOf(slices.Clone(o.names)) + ")"
	}
	switch {
	case f.kind == table.ErrorStatus:
		verb += e.fill("{status}", f)
	case f.kind == table.ErrorReset:
		verb += " by resetting connections"
	case f.kind.IsTimeout():
		verb += e.fill(" at "+wordings[f.kind].subject, f)
	}
	switch o.Avoided {
	case 0:
		return fmt.Sprintf("%s %s, and %s not avoided", text, verb, is)
	case o.Count:
		return fmt.Sprintf("%s %s, and %s avoided", text, verb, is)
	}
	return fmt.Sprintf("%s %s, with %d of them avoided", text, verb, o.Avoided)
}

func (e *examination) outlierStep(f *finding) string {
	step := "Look at the logs and the node of each such pod, or replace it."
	if f.cluster != e.in.Self {
		step = fmt.Sprintf("`causewayctl explain %s` in %s names each such pod. Look at its logs and its node, or replace it.", e.decision.Port.Service, f.cluster)
	}
	if f.outliers.Symptom == table.PodIsSlow && f.outliers.Avoided == 0 && e.decision.OnDegraded != federation.DegradedMove {
		step += " With `degraded: Move` in the RoutingPolicy, gateways avoid slow pods."
	}
	return step
}

// share is Diagnosis.Share. It is 0 for slowness, and for a cluster that has had too few tries to tell.
func (e *examination) share(d *explain.Diagnosis) float64 {
	stats := e.all
	if d.Cluster != "" && d.Cause != explain.CausePodsReject {
		stats = e.requests[federation.ClusterName(d.Cluster)]
	}
	tries, bad := triesOf(&stats), max(stats.Split.Tries.Total(), stats.Split.Unanswered)
	if d.Cause == explain.CausePodsReject {
		bad = 0
		for i, n := range stats.Outcomes.Statuses {
			if !table.StatusAt(i).Fails() {
				bad += n
			}
		}
	}
	if d.Cause == explain.CauseNone || tries < minBaseline || !notable(bad, tries) {
		return 0
	}
	return min(1, float64(bad)/float64(tries))
}

// symptoms reads them before the baseline learns from the window.
func (e *examination) symptoms() symptoms {
	stats, b := e.requests[e.in.Self], e.baseline(e.in.Self)
	s := &stats.Split
	out := symptoms{tries: float64(triesOf(&stats)), failed: float64(max(s.Tries[table.SourcePod], s.Calls[table.SourcePod]))}
	pod := timesOf(&s.Pod)
	out.unanswered = max(0, float64(s.Unanswered)-b.silence().Share()*pod.total())
	if b.pod.total() >= minBaseline {
		out.added = time.Duration(float64(max(0, pod.mean()-b.pod.mean())) * pod.total())
	}
	return out
}

// withPool adds what is known of the open connections to a diagnosis without a cause. Busy connections are none: a pool is meant to be busy.
// They come first where no call has ended, because they are then all that there is to tell.
func (e *examination) withPool(d explain.Diagnosis) explain.Diagnosis {
	p, http := e.pools[e.decision.Port], federation.IsHTTP(e.decision.AppProtocol)
	if p.Open == 0 || d.Cause != explain.CauseNone || http && e.all.Count > 0 {
		return d
	}
	text := fmt.Sprintf("%d of %d open connections from %s have been busy in the last 10 s", p.Busy, p.Open, e.in.Self)
	if p.Waiting > 0 {
		text += fmt.Sprintf(", and on %d the client has sent last and got nothing back for up to %s", p.Waiting, duration(p.LongestWait))
	}
	if p.Busy+p.Waiting == 0 {
		d.Finding += " " + text + "."
		return d
	}
	where := "On a plain TCP port"
	if http {
		where = "On these"
	}
	if text += fmt.Sprintf(". %s gateways see only bytes: not the requests, how long each takes, or which fail.", where); e.all.Count > 0 {
		text = d.Finding + " " + text
	} else if e.short != nil {
		text += " " + e.shortText()
	}
	d.Detail, d.Finding = explain.DetailConnectionsBusy, text
	d.Next = fmt.Sprintf("If its clients get errors or find it slow, ask %s itself, such as for its slow queries and locks.", e.decision.Port.Service)
	return d
}

func mergePools(gateways []*table.GatewayReport) map[federation.ServicePort]table.Pool {
	all := map[federation.ServicePort]table.Pool{}
	for _, g := range gateways {
		for port, p := range g.Pools {
			all[port] = all[port].Plus(p)
		}
	}
	return all
}
