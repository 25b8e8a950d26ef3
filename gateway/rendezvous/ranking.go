package rendezvous

import (
	"cmp"
	"slices"
	"strings"
)

const (
	// Depth is how many endpoints Ranking.Top returns at most.
	Depth = 8
	// clientsPerEndpoint bounds the clients that a Ranking remembers, at about 200 bytes each.
	clientsPerEndpoint = 16
)

// Ranking finds the endpoints that score highest for a client, and remembers them. It scores all endpoints only for a new
// client, and for one that has lost one of its top endpoints. What it remembers never changes a result.
//
// The zero value has no endpoints. One goroutine at a time may use it.
type Ranking struct {
	endpoints []*ranked // by serial
	serial    uint64    // of the newest endpoint
	clients   map[Client]*top
}

type ranked struct {
	address, ip string
	serial      uint64
	removed     bool
}

// top is a client's best endpoints among those up to a serial, the best first. The rest is nil.
type top struct {
	endpoints [Depth]*ranked
	serial    uint64
}

// Set replaces the "ip:port" endpoints.
func (r *Ranking) Set(addresses []string) {
	added := make(map[string]bool, len(addresses))
	for _, address := range addresses {
		added[address] = true
	}
	for _, e := range r.endpoints {
		e.removed = !added[e.address]
		delete(added, e.address)
	}
	r.endpoints = slices.DeleteFunc(r.endpoints, (*ranked).isRemoved)
	for address := range added {
		r.serial++
		r.endpoints = append(r.endpoints, &ranked{address: address, ip: address[:max(0, strings.LastIndexByte(address, ':'))], serial: r.serial})
	}
	if r.clients == nil {
		r.clients = map[Client]*top{}
	}
}

func (e *ranked) isRemoved() bool { return e != nil && e.removed }

// Top appends the client's first endpoints to out, as endpoint.Order lists them.
func (r *Ranking) Top(out []string, c Client) []string {
	if len(r.endpoints) == 0 {
		return out
	}
	t := r.clients[c]
	if t == nil {
		t = r.remember(c)
	} else if slices.ContainsFunc(t.endpoints[:], (*ranked).isRemoved) {
		*t = top{}
	}
	if t.serial != r.serial {
		unseen, _ := slices.BinarySearchFunc(r.endpoints, t.serial+1, func(e *ranked, serial uint64) int { return cmp.Compare(e.serial, serial) })
		t.add(c, r.endpoints[unseen:])
		t.serial = r.serial
	}
	for _, e := range t.endpoints[:min(Depth, len(r.endpoints))] {
		out = append(out, e.address)
	}
	return out
}

// remember adds a client, and forgets arbitrary others if there are too many.
func (r *Ranking) remember(c Client) *top {
	for other := range r.clients {
		if len(r.clients) < clientsPerEndpoint*len(r.endpoints) {
			break
		}
		delete(r.clients, other)
	}
	t := new(top)
	r.clients[c] = t
	return t
}

// add sorts further endpoints in. The IP decides before the port.
func (t *top) add(c Client, endpoints []*ranked) {
	var scores [Depth]uint64
	for i, e := range t.endpoints {
		if e != nil {
			scores[i] = c.Score(e.ip)
		}
	}
	for _, e := range endpoints {
		score := c.Score(e.ip)
		if score < scores[Depth-1] {
			continue
		}
		for i, o := range t.endpoints {
			if o == nil || score > scores[i] || score == scores[i] && c.Score(e.address) > c.Score(o.address) {
				copy(t.endpoints[i+1:], t.endpoints[i:])
				copy(scores[i+1:], scores[i:])
				t.endpoints[i], scores[i] = e, score
				break
			}
		}
	}
}
