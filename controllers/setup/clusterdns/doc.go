// Package clusterdns makes a cluster's DNS forward the zone clusterset.local to the
// Service causeway-dns, checks that it does, and undoes it.
//
// It owns one entry in one ConfigMap of kube-system: a server block in CoreDNS's
// Corefile or in coredns-custom, or a stub domain of kube-dns. It leaves the servers of
// the zone to the chart, and loading the change to the cluster's DNS, whose pods it
// never restarts.
//
// Any goroutine. Writes carry the resource version that was read, so a concurrent edit
// is never overwritten.
//
// Invariants:
//  1. A configuration that loaded before a change loads after it. One that is not
//     understood is refused and left as it is.
//  2. An entry is ours if it carries our mark or forwards to our Service's address. No
//     other entry is changed.
//  3. Removal gives back the Corefile byte for byte.
package clusterdns

const (
	// Zone is the DNS zone of imported services.
	Zone = "clusterset.local"
	// ServiceName is that of the Service in Causeway's namespace that serves Zone.
	ServiceName = "causeway-dns"
)

// ConfigMaps of kube-system, and their keys. The chart's cleanup hook may write exactly these.
const (
	coreDNSName    = "coredns"
	corefileKey    = "Corefile"
	customName     = "coredns-custom"
	customKey      = "causeway.server"
	kubeDNSName    = "kube-dns"
	stubDomainsKey = "stubDomains"
)
