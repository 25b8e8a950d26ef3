package serviceports

import (
	"fmt"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// NotCarried counts the ports that are not carried, and names each with cause and remedy.
func NotCarried(view *reconcile.View, ports []federation.ExportedPort, headless bool) (count int, message string) {
	var sentences []string
	for _, protocol := range []federation.Protocol{federation.UDP, federation.SCTP} {
		var names []string
		for _, p := range ports {
			if p.Protocol == protocol {
				names = append(names, portName(p))
			}
		}
		if why := cause(view, protocol, headless); why != "" && len(names) > 0 {
			count += len(names)
			sentences = append(sentences, fmt.Sprintf("not carried: %s: %s", strings.Join(names, ", "), why))
		}
	}
	return count, strings.Join(sentences, "; ")
}

// cause says why ports of a protocol other than TCP are not carried; empty is that they are.
func cause(view *reconcile.View, protocol federation.Protocol, headless bool) string {
	switch {
	case protocol == federation.SCTP:
		return "gateways carry TCP and UDP only"
	case headless && view.FlatPodNetwork:
		return "" // clients reach the pods without a gateway
	case headless:
		return "gateways carry only TCP to the pods of a headless Service, so export the port on a Service with a cluster IP"
	}
	return ""
}

func portName(p federation.ExportedPort) string {
	text := fmt.Sprintf("%d/%s", p.Port, p.Protocol)
	if p.Name != "" {
		text += " (" + p.Name + ")"
	}
	return text
}
