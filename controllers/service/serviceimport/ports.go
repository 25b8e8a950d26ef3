package serviceimport

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// errExhausted is returned when no egress port is free.
var errExhausted = fmt.Errorf("all %d egress ports are taken", api.EgressPortMax-api.EgressPortMin+1)

// owner has egress ports: an imported service, or one pod of a headless one.
type owner struct {
	service federation.ServiceName
	pod     federation.PodID // zero for the service itself
	// protocol is UDP for the owner of a service's UDP ports, and empty for that of its TCP ports.
	protocol federation.Protocol
}

func (o owner) isPod() bool { return o.pod != federation.PodID{} }

// allotment keeps which egress port belongs to which imported service port.
// Safe for concurrent use.
type allotment struct {
	mu    sync.Mutex
	lots  map[owner]map[uint16]lot
	taken map[uint16]struct{}
	pods  map[federation.ServiceName]map[federation.PodID]bool // that have lots
	next  uint16                                               // where the search begins: freed ports are reused late
	// nextPod is where the search for a pod's port begins. It goes downward.
	nextPod uint16
	news    bool // what is written has changed since it was last asked for
}

// lot is one service port's share.
type lot struct {
	routing.EgressPort
	written bool // in the import's annotation: only then may a gateway listen there
}

// newAllotment has news: even an empty one is to be told, once.
func newAllotment() *allotment {
	return &allotment{
		lots:  map[owner]map[uint16]lot{},
		taken: map[uint16]struct{}{},
		pods:  map[federation.ServiceName]map[federation.PodID]bool{},
		next:  api.EgressPortMin, nextPod: api.EgressPortMax, news: true,
	}
}

// mirror makes a service's lots what its annotation says. A port that another
// service port holds is left to that one: allot gives a new one.
func (a *allotment) mirror(name owner, said map[uint16]routing.EgressPort) {
	a.mu.Lock()
	defer a.mu.Unlock()
	same := len(said) == len(a.lots[name])
	for number, one := range said {
		same = same && a.lots[name][number] == lot{one, true}
	}
	if same {
		return
	}
	a.keep(name, nil)
	for _, number := range slices.Sorted(maps.Keys(said)) {
		if _, other := a.taken[said[number].Port]; !other {
			a.put(name, number, lot{said[number], true})
		}
	}
}

// allot makes sure that exactly the wanted ports of a service, given with their
// protocols, have an egress port: those that have one keep it, those that are gone
// give it back. The error is errExhausted; what could be had is returned beside it.
func (a *allotment) allot(name owner, wanted map[uint16]string) (got map[uint16]uint16, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.keep(name, wanted)
	got = map[uint16]uint16{}
	for _, number := range slices.Sorted(maps.Keys(wanted)) {
		one, has := a.lots[name][number]
		if !has {
			free, found := a.search(name)
			if !found {
				err = errExhausted
				continue
			}
			one.Port = free
		}
		if !has || one.AppProtocol != wanted[number] {
			one.AppProtocol = wanted[number]
			a.put(name, number, one)
		}
		got[number] = one.Port
	}
	return got, err
}

// confirm says that a service's annotation is written.
func (a *allotment) confirm(name owner) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for number, one := range a.lots[name] {
		if !one.written {
			one.written = true
			a.put(name, number, one)
		}
	}
}

// release gives back all ports of a service, those of its pods too.
func (a *allotment) release(service federation.ServiceName) {
	a.releasePods(service, nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.keep(owner{service: service}, nil)
	a.keep(udpOwner(service), nil)
}

// releasePods gives back the ports of a service's pods, but for those that stay.
func (a *allotment) releasePods(service federation.ServiceName, stay map[federation.PodID]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for pod := range a.pods[service] {
		if !stay[pod] {
			a.keep(owner{service: service, pod: pod}, nil)
		}
	}
}

// changes is a copy of what is written, and whether it differs from the last one.
func (a *allotment) changes() (out map[federation.ServicePort]routing.EgressPort, pods map[table.PodPort]uint16, changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.news {
		return nil, nil, false
	}
	a.news = false
	out, pods = make(map[federation.ServicePort]routing.EgressPort, len(a.taken)), map[table.PodPort]uint16{}
	for name, lots := range a.lots {
		for number, one := range lots {
			switch port := (federation.ServicePort{Service: name.service, Port: number, Protocol: name.protocol}); {
			case !one.written:
			case name.isPod():
				pods[table.PodPort{Port: port, Pod: name.pod}] = one.Port
			default:
				out[port] = one.EgressPort
			}
		}
	}
	return out, pods, true
}

func (a *allotment) put(name owner, number uint16, one lot) {
	if a.lots[name] == nil {
		a.lots[name] = map[uint16]lot{}
	}
	a.lots[name][number] = one
	a.taken[one.Port] = struct{}{}
	if name.isPod() {
		if a.pods[name.service] == nil {
			a.pods[name.service] = map[federation.PodID]bool{}
		}
		a.pods[name.service][name.pod] = true
	}
	a.news = a.news || one.written
}

// keep gives back what a service no longer wants.
func (a *allotment) keep(name owner, wanted map[uint16]string) {
	for number, one := range a.lots[name] {
		if _, want := wanted[number]; !want {
			delete(a.taken, one.Port)
			delete(a.lots[name], number)
			a.news = a.news || one.written
		}
	}
	if len(a.lots[name]) == 0 {
		delete(a.lots, name)
		if delete(a.pods[name.service], name.pod); len(a.pods[name.service]) == 0 {
			delete(a.pods, name.service)
		}
	}
}

func (a *allotment) search(name owner) (uint16, bool) {
	const size = api.EgressPortMax - api.EgressPortMin + 1
	if len(a.taken) >= size {
		return 0, false
	}
	next, step := &a.next, uint16(1)
	if name.isPod() {
		next, step = &a.nextPod, size-1
	}
	for {
		port := *next
		*next = api.EgressPortMin + (port-api.EgressPortMin+step)%size
		if _, is := a.taken[port]; !is {
			return port, true
		}
	}
}

// format writes the annotation: "80=20001,443=20002", by service port.
func format(ports map[uint16]uint16) string {
	var out []string
	for _, number := range slices.Sorted(maps.Keys(ports)) {
		out = append(out, fmt.Sprintf("%d=%d", number, ports[number]))
	}
	return strings.Join(out, ",")
}

// parse reads the annotation back. What can be read is returned beside the error.
func parse(text string) (map[uint16]uint16, error) {
	out := map[uint16]uint16{}
	if text == "" {
		return out, nil
	}
	var errs []error
	for _, part := range strings.Split(text, ",") {
		left, right, _ := strings.Cut(part, "=")
		number, err1 := strconv.ParseUint(left, 10, 16)
		port, err2 := strconv.ParseUint(right, 10, 16)
		if err := cmp.Or(err1, err2); err != nil || number == 0 {
			errs = append(errs, fmt.Errorf("%q: want service-port=egress-port", part))
			continue
		}
		if port < api.EgressPortMin || port > api.EgressPortMax {
			errs = append(errs, fmt.Errorf("%q: egress ports lie between %d and %d", part, api.EgressPortMin, api.EgressPortMax))
			continue
		}
		out[uint16(number)] = uint16(port)
	}
	return out, errors.Join(errs...)
}
