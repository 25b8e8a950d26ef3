package serviceimport

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// adviceSettles is how long advice stands unchanged before it is told. Pods become unready
	// one after another, and the first of them would give a figure that is soon wrong.
	adviceSettles = 3 * time.Second
	// adviceWaits is when advice that never stands still is told as it is.
	adviceWaits = 30 * time.Second
)

// advice is what the mode Advise holds back on a port.
type advice struct {
	text  string
	began time.Time // of advice at all
	since time.Time // of this text
	told  bool
}

// advise tells with an event when traffic would begin to move, were the mode of the
// service's policy not Advise. It tells again only after the reason had gone: the event of an
// unchanged import would but count up the first. It returns when to look again; 0 is no matter.
func (c *Controller) advise(view *reconcile.View, name federation.ServiceName, i *mcs.ServiceImport) (wait time.Duration) {
	for _, p := range i.Spec.Ports {
		port := federation.ExportedPort{Port: uint16(p.Port), Protocol: federation.Protocol(p.Protocol)}.Of(name) //nolint:gosec // the schema bounds it
		text := view.Decisions[port].Advice()
		tell, settles := c.settle(port, text)
		wait = sooner(wait, settles)
		if tell {
			c.events.Eventf(i, nil, corev1.EventTypeNormal, "MoveAdvised", "Route",
				"mode Advise: new connections to port %s would go to %s; nothing moves by itself", port.PortText(), text)
		}
	}
	return wait
}

// settle says whether a port's advice is to be told now, or else after which time it may be; 0
// is never, as it stands.
func (c *Controller) settle(port federation.ServicePort, text string) (tell bool, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text == "" {
		delete(c.advised[port.Service], port)
		return false, 0
	}
	now := c.now()
	a, known := c.advised[port.Service][port]
	if a.told {
		return false, 0
	}
	if !known {
		a.began = now
	}
	if a.text != text {
		a.text, a.since = text, now
	}
	wait = min(adviceSettles-now.Sub(a.since), adviceWaits-now.Sub(a.began))
	a.told = wait <= 0
	if c.advised[port.Service] == nil {
		c.advised[port.Service] = map[federation.ServicePort]advice{}
	}
	c.advised[port.Service][port] = a
	return a.told, max(wait, 0)
}

// unadvise forgets what was told of an import that has gone: its events went with it.
func (c *Controller) unadvise(name federation.ServiceName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.advised, name)
}

// sooner is the shorter of two waits, of which 0 is none.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
