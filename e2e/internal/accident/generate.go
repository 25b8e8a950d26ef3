package accident

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// weightedOps has each Op as often as it should be drawn. ReadAfterWrite, LosePods and AddClaim are left to fixed
// histories, because the model knows of no act that could follow them.
func weightedOps() []Op {
	return slices.Concat(
		slices.Repeat([]Op{Refuse, Unexport, DeleteNamespace, Export, DeleteExportThenPolicy, DeletePolicyThenExport}, 3),
		slices.Repeat([]Op{RefuseWithBadEntry, DenyWithStalePromotion, PromoteWithoutAuthority, PromotePastClients, PromoteUnchecked, CreateNamespace}, 3),
		slices.Repeat([]Op{Deny, DenyByAnnotation, DenyByLabel, DenyWithUnknownRegion, Fence}, 2),
		[]Op{Isolate, Admit, RemoveResidency, RemoveAnnotation, EndKeptAccess, EndKeptResidency, PreferStandby},
	)
}

// Generate returns n histories, which depend only on the seed.
func Generate(seed uint64, n int) []History {
	random := rand.New(rand.NewPCG(seed, 0))
	workloads := append(slices.Repeat([]Workload{Stateless}, 10), Claim, Indirect, Indirect, EmptyCheck, HostPath, NFS, InlineCSI, Managed, Pooler)
	histories := make([]History, n)
	for i := range histories {
		h := history(fmt.Sprint("generated ", i+1), workloads[random.IntN(len(workloads))])
		if h.Workload == Indirect || h.Workload == EmptyCheck { // these are for promotions
			h = h.in(BeforeNewAuthor, Act{Op: Fence})
		}
		state := Start(h.Workload)
		for _, act := range slices.Concat(h.Acts[:]...) {
			state = state.After(act)
		}
		for phase, count := range [Phases]int{BeforeNewAuthor: 2, AfterNewAuthor: 2, BeforeCrash: 1, AtCrash: 1, AfterRestore: 2} {
			for range count - len(h.Acts[phase]) {
				if act, found := draw(random, state, Phase(phase), h.Acts[phase]); found {
					h.Acts[phase], state = append(h.Acts[phase], act), state.After(act)
				}
			}
		}
		histories[i] = h
	}
	return histories
}

// draw picks an act that may follow the earlier ones of a phase. It restricts something before it deletes anything.
func draw(random *rand.Rand, s State, phase Phase, earlier []Act) (Act, bool) {
	// Kubernetes takes seconds to delete a namespace, and all other histories wait for the end of the phase.
	slow := slices.ContainsFunc(earlier, func(a Act) bool { return a.Op == DeleteNamespace })
	restricted := slices.ContainsFunc(routes(), func(r Route) bool { return s.Forbids(r) != "" })
	ops := weightedOps()
	for _, i := range random.Perm(len(ops)) {
		op := ops[i]
		if op == DeleteNamespace && slow || !restricted && (op == DeleteNamespace || op == Unexport) {
			continue
		}
		for _, c := range random.Perm(len(Clusters())) {
			act := Act{Op: op}
			if strings.Contains(string(op), "%s") {
				act.Cluster = Clusters()[c]
			}
			if s.Allows(act, phase) {
				return act, true
			}
		}
	}
	return Act{}, false
}
