package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Analysis is a diagnosis as data. Dependency chains and the control plane's state edit it, and Render then words it.
// The fields that explain.Diagnosis also has mean the same.
type Analysis struct {
	Cause          explain.Cause
	Detail         explain.Detail
	Evidence       explain.Evidence
	Advisory       bool
	Cluster        federation.ClusterName
	Drill          string
	Failing, Share float64
	At             time.Time
	Splits         []explain.Split
	Root           *explain.Root
	// Facts are the cause and its evidence, and Steps what to do, both in the order in which they are told.
	// Copies of an Analysis share them, so an edit replaces the slice.
	Facts []Fact `json:"-"`
	Steps []Step `json:"-"`
}

// Fact is one observation with its figures. Only Render asks for its words.
type Fact interface{ sentence() string }

// Remark is a Fact that another package has put into a whole sentence.
type Remark string

// Step is one thing to do next, or to bear in mind while doing it.
type Step struct {
	kind    stepKind
	service federation.ServiceName
	// cluster is where to act, and caller the cluster whose calls were analyzed.
	cluster, caller federation.ClusterName
	// name is that of a drill or a port.
	name string
	// callees are the dependencies of service that the step is about. Services in namespace are named without it.
	callees   []callee
	namespace string
}

// callee is a service that another one calls. cluster is set only if the calls go to another region.
type callee struct {
	service federation.ServiceName
	cluster federation.ClusterName
}

// Summary is the diagnosis without its sentences.
func (a *Analysis) Summary() explain.Diagnosis {
	return explain.Diagnosis{
		Cause: a.Cause, Detail: a.Detail, Evidence: a.Evidence, Advisory: a.Advisory, Cluster: string(a.Cluster), Drill: a.Drill,
		Failing: a.Failing, Share: a.Share, At: a.At, Splits: a.Splits, Root: a.Root,
	}
}

func (a *Analysis) addFacts(facts ...Fact) { a.Facts = slices.Concat(a.Facts, facts) }

func (a *Analysis) addSteps(steps ...Step) { a.Steps = slices.Concat(a.Steps, steps) }

func (a *Analysis) hasStep(kinds ...stepKind) bool {
	return slices.ContainsFunc(a.Steps, func(s Step) bool { return slices.Contains(kinds, s.kind) })
}

// findFact returns the first fact of a type.
func findFact[F Fact](facts []Fact) (first F, found bool) {
	for _, f := range facts {
		if first, found = f.(F); found {
			break
		}
	}
	return first, found
}
