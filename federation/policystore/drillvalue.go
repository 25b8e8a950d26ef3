package policystore

import (
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// drillValue is a request: drills/<origin>/<name>, its origin's to write.
type drillValue struct {
	header
	federation.Drill
}

// drillRunValue is the last run of a name: drillruns/<name>, whoever coordinates writes it.
type drillRunValue struct {
	header
	federation.DrillRun
}

func decodeDrill(at ref, data []byte, revision uint64) (federation.Drill, error) {
	var v drillValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Drill{}, err
	}
	if v.Run == "" {
		return federation.Drill{}, errors.New("drill without a run")
	}
	v.Origin, v.Name, v.Revision = at.cluster, at.name, revision
	return v.Drill, nil
}

func decodeDrillRun(at ref, data []byte, revision uint64) (federation.DrillRun, error) {
	var v drillRunValue
	if err := decodeValue(data, &v); err != nil {
		return federation.DrillRun{}, err
	}
	switch {
	case v.Run == "" || v.Phase == "":
		return federation.DrillRun{}, errors.New("run of a drill without a name or a phase")
	case v.DrillSpec.Duration < 0 || v.DrillSpec.Duration > federation.MaxDrill && v.Phase.Active():
		return federation.DrillRun{}, fmt.Errorf("drill of %s, at most %s are allowed", v.DrillSpec.Duration, federation.MaxDrill)
	case len(v.Readings) > federation.MaxDrillReadings:
		return federation.DrillRun{}, fmt.Errorf("run of a drill with %d readings, at most %d are allowed", len(v.Readings), federation.MaxDrillReadings)
	}
	v.Name, v.Revision = at.name, revision
	return v.DrillRun, nil
}

func (k keys) drills(c federation.ClusterName) string { return k.prefix + "drills/" + string(c) + "/" }
func (k keys) drillRun(name string) string            { return k.prefix + "drillruns/" + name }

// maxDrillTime bounds what a cluster can claim to have measured.
const maxDrillTime = time.Hour

// sane bounds a reading that another cluster tells, unsigned, in its presence.
func sane(r federation.DrillReading) federation.DrillReading {
	for _, d := range []*time.Duration{&r.Detected, &r.Decided, &r.Active, &r.FirstSuccess, &r.Steady, &r.Latency, &r.Failback} {
		*d = min(max(0, *d), maxDrillTime)
	}
	if r.Injected { // before the fault only what fails is counted
		r.Failed, r.Slow = min(r.Failed, r.Connections), min(r.Slow, r.Connections)
	}
	r.Before, r.During = r.Before[:min(len(r.Before), federation.DrillBuckets)], r.During[:min(len(r.During), federation.DrillBuckets)]
	return r
}

// boundedObstacles is at most federation.MaxFaultReports obstacles, with short texts.
func boundedObstacles(in []federation.FaultObstacle) []federation.FaultObstacle {
	var out []federation.FaultObstacle
	for _, o := range in[:min(len(in), federation.MaxFaultReports)] {
		o.Gateway, o.Cause = short(o.Gateway), short(o.Cause)
		out = append(out, o)
	}
	return out
}

// boundedFaults is at most federation.MaxFaultReports statuses, with short texts, and no means
// that this version does not know: a presence is not signed, and its means end up in reports.
func boundedFaults(in []federation.FaultStatus) []federation.FaultStatus {
	var out []federation.FaultStatus
	for _, s := range in[:min(len(in), federation.MaxFaultReports)] {
		s.Gateway, s.Failure = short(s.Gateway), short(s.Failure)
		s.Means = known(s.Means, append(federation.DropMeans(), federation.MeansInProcess)...)
		out = append(out, s)
	}
	return out
}
