package faults

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/e2e/wan"
)

// connectLate replaces one of the consumer's gateways while no new connection gets through: at first with any
// other cluster, and then with the first region. The other gateway has its tunnels already.
func connectLate(x *strike) func() {
	dropSYNs := func(with func(region string) bool) {
		x.world.WAN.Sift(func(p wan.Packet) bool {
			s, ok := wan.ParseTCP(p.IP)
			return ok && s.SYN && (p.From == consumer && with(x.regions[string(p.To)]) || p.To == consumer && with(x.regions[string(p.From)]))
		})
	}
	heal := x.undo(func() { x.world.WAN.Sift(nil) })
	x.must(x.Gateways[consumer][0].Delete(x.ctx))
	dropSYNs(func(region string) bool { return region != "" }) // the store has none
	x.must(x.StartGateway(x.ctx, x.cluster(consumer), 1))
	x.must(x.Gateways[consumer][0].AwaitReady(x.ctx))
	<-time.After(2 * time.Second) // the load is the measurement, here and below
	dropSYNs(func(region string) bool { return region == first })
	<-time.After(4 * time.Second)
	if wrong := x.starting(1); wrong != "" {
		x.t.Error(wrong)
	}
	return heal
}

func allStarted(x *strike) {
	eventually(x.t, within(20*time.Second), func() string { return x.starting(0) })
}

// starting says what is wrong unless the consumer's status shows so many gateways as starting.
func (x *strike) starting(want int) string {
	_, status, err := x.status(x.ctx, consumer)
	if err != nil {
		return err.Error()
	}
	got := 0
	for _, g := range status.Gateways {
		if g.Starting {
			got++
		}
	}
	if got != want {
		return fmt.Sprintf("%d gateways are starting, want %d: %+v", got, want, status.Gateways)
	}
	return ""
}
