package clusterdns

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns/internal/corefile"
)

// checkNodeLocal finds a NodeLocal DNS cache, which by default sends zones that it does not
// know to the node's resolvers, past the cluster's DNS.
func checkNodeLocal(ctx context.Context, kube client.Reader) (f Finding, found bool) {
	const name = "NodeLocal DNS"
	for _, cmName := range []string{"node-local-dns", "nodelocaldns"} { // upstream's, Kubespray's
		cm, err := configMap(ctx, kube, cmName)
		if err != nil {
			return unknown(name, fmt.Errorf("looking for NodeLocal DNS: %w", err)), true
		}
		if cm.Data[corefileKey] == "" {
			continue
		}
		stubs, err := configMap(ctx, kube, kubeDNSName)
		if err != nil {
			return unknown(name, fmt.Errorf("looking for NodeLocal DNS's stub domains: %w", err)), true
		}
		return nodeLocalFinding(name, cm, stubs), true
	}
	return Finding{}, false
}

func nodeLocalFinding(name string, cm, stubs *corev1.ConfigMap) Finding {
	at, text := place(cm, corefileKey), cm.Data[corefileKey]
	switch {
	case mentionsZone(text):
		return passed(name, "%s has a rule for %s; its target is not checked", at, Zone)
	case zoneWord.MatchString(stubs.Data[stubDomainsKey]):
		return passed(name, "it takes the stub domain %s from %s", Zone, place(stubs, stubDomainsKey))
	case forwardsAllToCluster(text):
		return passed(name, "%s forwards all zones to the cluster's DNS", at)
	}
	return failed(name, "NodeLocal DNS sends %s past the cluster's DNS", Zone).remedy("add a server block to %s as docs/reference/dns.md describes", at)
}

// forwardsAllToCluster says whether the root zone goes where reverse lookups go, which is the cluster's DNS.
func forwardsAllToCluster(text string) bool {
	file, err := corefile.Parse(text)
	if err != nil {
		return false
	}
	upstreams := map[string][]string{}
	for _, b := range file.Blocks {
		args, _ := b.Directive("forward")
		for _, key := range b.Keys {
			zone, _, _ := strings.Cut(key, ":")
			upstreams[zone] = slices.DeleteFunc(slices.Clone(args), func(word string) bool { return word == "{" })
		}
	}
	return len(upstreams["."]) > 0 && slices.Equal(upstreams["."], upstreams["in-addr.arpa"])
}
