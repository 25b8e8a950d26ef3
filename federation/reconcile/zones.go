package reconcile

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// maxZoneLoad is how many calls a pod may get for the sake of zones, in percent of the average.
	maxZoneLoad = 150
	// minZoneCalls is how many calls within table.UseWindow tell how a port's calls are spread over the gateways.
	// With fewer, each gateway counts the same.
	minZoneCalls = 200
	// demandSteps is the resolution of that spread, so that noise makes few tables.
	demandSteps = 10
)

// zoning is what zones mean for this cluster's gateways and pods. It is immutable.
type zoning struct {
	// out are the zones that drains and drills take out of use, sorted.
	out []federation.Zone
	// drilled says that a drill has taken one of them. Their pods must not come to its rescue.
	drilled  bool
	replicas map[string]table.Replica
	// gateways counts those that take new clients, by zone. The empty zone stands for unknown ones.
	gateways map[federation.Zone]int
	// demand is how the calls of busy ports are spread over the gateways' zones.
	demand map[federation.ServicePort]map[federation.Zone]int
}

// zoneWatch keeps the zoning, and replaces it only when it differs.
type zoneWatch struct {
	current  *zoning
	measured time.Duration
}

// update takes in a round. last is the offer of the round before, if any.
func (w *zoneWatch) update(r *round, drains []federation.Drain, last *offer) {
	next := &zoning{out: zonesOutOfUse(r, drains), gateways: map[federation.Zone]int{}}
	next.drilled = len(zonesOutOfUse(r, nil)) > 0
	next.place(r)
	if w.current != nil {
		next.demand = w.current.demand
	}
	if last != nil && r.now-w.measured >= table.UseWindow {
		w.measured, next.demand = r.now, next.measure(r, last.zonal)
	}
	if !reflect.DeepEqual(w.current, next) {
		w.current = next
	}
}

func zonesOutOfUse(r *round, drains []federation.Drain) []federation.Zone {
	for _, t := range r.Drills.Struck {
		drains = append(drains, federation.Drain{Zone: t.Zone, Cluster: t.Cluster})
	}
	return federation.DrainedZones(drains, r.self)
}

// place finds each gateway's zone. Gateways count as drained only while one in another zone takes clients.
func (z *zoning) place(r *round) {
	if r.Spec == nil {
		return
	}
	isolated, relieved := r.Gateways.isolated(r.now), false
	for instance, g := range r.Gateways {
		relieved = relieved || g.inUse() && !isolated[instance] && !slices.Contains(z.out, r.Spec.Replicas[instance].Zone)
	}
	for instance, replica := range r.Spec.Replicas {
		if replica.Zone == "" {
			continue
		}
		if z.replicas == nil {
			z.replicas = map[string]table.Replica{}
		}
		z.replicas[instance] = table.Replica{Zone: replica.Zone, Drained: relieved && slices.Contains(z.out, replica.Zone)}
	}
	for instance, g := range r.Gateways {
		if replica := z.replicas[instance]; g.inUse() && !replica.Drained {
			z.gateways[replica.Zone]++
		}
	}
}

// measure finds how the calls of local clients and of peers are spread over the gateways' zones.
func (z *zoning) measure(r *round, ports []federation.ServicePort) (demand map[federation.ServicePort]map[federation.Zone]int) {
	for _, port := range ports {
		calls, all := map[federation.Zone]int{}, 0
		for g := range r.Gateways.reporting(r.now) {
			n := int(g.Report.Uses[port].Ended) + int(g.Report.Requests[port][r.self].Count)
			calls[z.replicas[g.Report.Instance].Zone] += n
			all += n
		}
		if all < minZoneCalls {
			continue
		}
		for zone, n := range calls {
			calls[zone] = (n*demandSteps + all/2) / all
		}
		if demand == nil {
			demand = map[federation.ServicePort]map[federation.Zone]int{}
		}
		demand[port] = calls
	}
	return demand
}

func (z *zoning) show(gateways []GatewayView) {
	for i := range gateways {
		replica := z.replicas[gateways[i].Instance]
		gateways[i].Zone, gateways[i].Drained = replica.Zone, replica.Drained
	}
}

// inUse returns a port's endpoints with those of the zones that are out of use no longer ready. If that leaves none,
// they serve on as terminating ones do: as long as no other cluster can.
func (z *zoning) inUse(p PortEndpoints) PortEndpoints {
	var out []string
	for _, zone := range z.out {
		out = append(out, p.ByZone[zone]...)
	}
	if len(out) == 0 {
		return p
	}
	slices.Sort(out)
	p.Ready = slices.DeleteFunc(slices.Clone(p.Ready), func(address string) bool { _, found := slices.BinarySearch(out, address); return found })
	if len(p.Ready) == 0 {
		p.Terminating = out
	} else if !z.drilled {
		p.Drained = out
	}
	p.ByZone, p.Zones = maps.Clone(p.ByZone), slices.Clone(p.Zones)
	for _, zone := range z.out {
		delete(p.ByZone, zone)
	}
	for i := range p.Zones {
		if slices.Contains(z.out, p.Zones[i].Zone) {
			p.Zones[i].Ready = 0
		}
	}
	return p
}

// split keeps as many of each zone's calls there as its pods may have by maxZoneLoad, and spreads the rest by what the
// other zones may still have. It is nil unless the endpoints are in several zones, and each one's is known.
func (z *zoning) split(port federation.ServicePort, p PortEndpoints) (zones []table.ServedZone) {
	demand, busy := z.demand[port]
	if !busy {
		demand = z.gateways
	}
	pods, calls := 0, 0
	for _, endpoints := range p.ByZone {
		pods += len(endpoints)
	}
	for _, n := range demand {
		calls += n
	}
	if len(p.ByZone) < 2 || pods != len(p.Ready) || calls == 0 {
		return nil
	}
	for _, zone := range slices.Sorted(maps.Keys(p.ByZone)) {
		// Both are in thousandths of all calls.
		may, has := min(1000, maxZoneLoad*10*len(p.ByZone[zone])/pods), 1000*demand[zone]/calls
		keep := 1000
		if has > may {
			keep = 1000 * may / has
		}
		zones = append(zones, table.ServedZone{Zone: zone, Endpoints: p.ByZone[zone], Keep: uint16(keep), Spare: uint16(max(0, may-has))}) //nolint:gosec // at most 1000
	}
	return zones
}
