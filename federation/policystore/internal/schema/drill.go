package schema

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
)

// drillValue is a request: drills/<origin>/<name>, written by its origin.
type drillValue struct {
	header
	federation.Drill
}

// drillRunValue is the last run of a name: drillruns/<name>, written by the elected coordinator.
type drillRunValue struct {
	header
	federation.DrillRun
}

// EncodeDrill encodes a request for a drill over old, the value that its key holds.
func EncodeDrill(d federation.Drill, old []byte) ([]byte, error) {
	return encodeValue(drillValue{header{schemaVersion}, d}, old)
}

// DecodeDrill decodes a request for a drill that was written at a revision.
func DecodeDrill(at Ref, data []byte, revision uint64) (federation.Drill, error) {
	var v drillValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Drill{}, err
	}
	if v.Run == "" {
		return federation.Drill{}, errors.New("drill without a run")
	}
	v.Origin, v.Name, v.Revision = at.Cluster, at.Name, revision
	return v.Drill, nil
}

// EncodeDrillRun encodes a drill's run over old, the value that its key holds.
func EncodeDrillRun(r federation.DrillRun, old []byte) ([]byte, error) {
	return withFewerReadings(&r.Readings, func() ([]byte, error) { return encodeValue(drillRunValue{header{schemaVersion}, r}, old) })
}

// withFewerReadings drops the last readings until their value fits into the store.
func withFewerReadings(readings *[]federation.DrillReading, encode func() ([]byte, error)) ([]byte, error) {
	for {
		value, err := encode()
		if !errors.Is(err, ErrTooLarge) || len(*readings) == 0 {
			return value, err
		}
		*readings = (*readings)[:len(*readings)*9/10]
	}
}

// DecodeDrillRun decodes a drill's run that was written at a revision.
func DecodeDrillRun(at Ref, data []byte, revision uint64) (federation.DrillRun, error) {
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
	v.Name, v.Revision = at.Name, revision
	return v.DrillRun, nil
}
