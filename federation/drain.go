package federation

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Drain takes traffic away from a place until it is undone or its time is over. Any member
// with authority may ask for one; it holds in all clusters.
type Drain struct {
	// ID names it by the cluster that asked and the name that it has there; Namespace is
	// empty.
	ID PolicyID
	// Region or Cluster is the place, exactly one of them. Service narrows it to one service;
	// zero is all.
	Region  Region
	Cluster ClusterName
	Service ServiceName
	// Zone makes the place the gateways and pods of that zone, in Cluster or else in every member.
	Zone Zone `json:",omitempty"`
	// For is how long it holds from when it was asked for; 0 is until it is undone. Its
	// author ends it then. Each other cluster counts for itself, from when it first saw it,
	// and so ends it without its author too, and without comparing clocks.
	For time.Duration
	// By and Why are for the audit: who asked, and the reason that was given, each at most
	// MaxDrainText bytes.
	By, Why string
	// Except are the services that stay.
	Except ServiceSet `json:",omitempty"`
	// Ramp and ReturnRamp replace the policies' Spill.Ramp on the way out and back, and CloseAfter their ConnectionDrain. 0 replaces nothing.
	Ramp, ReturnRamp, CloseAfter time.Duration `json:",omitempty"`
	// Revision is the store's revision of the last change.
	Revision uint64
}

const (
	// MaxDrains bounds the drains that count at a time. The oldest count.
	MaxDrains = 256
	// MaxDrainText bounds who asked and why.
	MaxDrainText = 1024
	// maxZoneName is the length of a label's value.
	maxZoneName = 63
)

// Validate says what keeps a drain from being meant.
func (d Drain) Validate() error {
	switch {
	case d.Zone != "" && (d.Region != "" || d.Service != ServiceName{}):
		return errors.New("a drain of a zone may name a cluster, but no region and no service")
	case len(d.Zone) > maxZoneName:
		return fmt.Errorf("the name of a zone may have %d bytes", maxZoneName)
	case d.Zone == "" && (d.Region == "") == (d.Cluster == ""):
		return errors.New("a drain must name a region or a cluster, one of the two")
	case d.Except != "" && (d.Zone != "" || d.Service != ServiceName{}):
		return errors.New("only a drain of a whole region or cluster can except services")
	case min(d.Ramp, d.ReturnRamp, d.CloseAfter) < 0 || max(d.Ramp, d.ReturnRamp, d.CloseAfter) > maxConnectionDrain:
		return fmt.Errorf("a drain's ramps, and the time after which it closes connections, may be %s at most", maxConnectionDrain)
	case d.For < 0:
		return fmt.Errorf("a drain cannot hold for %s", d.For)
	case len(d.By) > MaxDrainText || len(d.Why) > MaxDrainText:
		return fmt.Errorf("a drain's author and reason may have %d bytes each", MaxDrainText)
	}
	_, err := ParseServiceSet(d.Except.Names())
	return err
}

// Covers says whether all of a member's endpoints of a service are drained. A zone covers the members that
// lie wholly in it; see DrainedZones for the others.
func (d Drain) Covers(m Member, svc ServiceName) bool {
	if d.Zone != "" {
		elsewhere := func(g GatewayAddress) bool { return g.Zone != "" && g.Zone != m.Zone } // the cluster has outgrown its zone
		return d.Zone == m.Zone && (d.Cluster == "" || d.Cluster == m.Name) && !slices.ContainsFunc(m.Gateways, elsewhere)
	}
	if d.Service != (ServiceName{}) && d.Service != svc || d.Except.Has(svc) {
		return false
	}
	return d.Cluster != "" && d.Cluster == m.Name || d.Region != "" && d.Region == m.Region
}

// Place says in words what is drained.
func (d Drain) Place() string {
	place := "region " + string(d.Region)
	switch {
	case d.Zone != "" && d.Cluster != "":
		place = "zone " + string(d.Zone) + " of cluster " + string(d.Cluster)
	case d.Zone != "":
		place = "zone " + string(d.Zone)
	case d.Cluster != "":
		place = "cluster " + string(d.Cluster)
	}
	if d.Service != (ServiceName{}) {
		return d.Service.String() + " in " + place
	}
	if d.Except != "" {
		return place + " except " + list(d.Except.Names())
	}
	return place
}
