//go:build e2ekind

package kind_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

// headlessPods has two pods of one hostname in different clusters, and two of one cluster on different ports.
func headlessPods(t *testing.T) {
	c := newCase(t, "headless")
	podNetworksAreSeparate(t)
	second := kind.Pod{Name: "db-1", App: "db", Port: 8090}
	c.start(lost, kind.Pod{Name: "db-0", App: "db"}, second, kind.Pod{Name: "db-2", App: "db", NeverReady: true})
	c.start(backup, kind.Pod{Name: "db-0", App: "db"})
	for _, cluster := range []string{lost, backup} {
		c.export(cluster, "db", "clusterIP: None, selector: {app: db}, ports: [{name: db, port: 80, targetPort: http}]")
	}
	c.eventually(lost, lost+"/db-1", "get", "-n", "5", "http://"+c.plain("db-1.db")+":8090")
	c.expect(lost, noSuchName, "lookup", c.plain("db-2.db")+".")

	host := func(pod, cluster string) string { return c.imported(pod + "." + cluster + ".db") }
	ready := []struct{ pod, cluster, port string }{{"db-0", lost, "8080"}, {"db-0", backup, "8080"}, {"db-1", lost, "8090"}}
	var addresses []string // of ready, in the last cluster: the consumer
	for _, from := range clusters() {
		var records []string
		addresses = nil
		for _, r := range ready {
			target := host(r.pod, r.cluster) + ":" + r.port
			c.eventually(from, r.cluster+"/"+r.pod, "get", "-n", "5", "http://"+target)
			c.expect(from, r.cluster+"/"+r.pod, "get", "-n", "20", "http://"+target)
			records = append(records, target)
			addresses = append(addresses, c.probe(from, "lookup", host(r.pod, r.cluster))...)
		}
		c.eventually(from, sortedLine(addresses), "lookup", c.imported("db"))
		c.eventually(from, sortedLine(records), "srv", "_db._tcp."+c.imported("db"))
		c.expect(from, noSuchName, "lookup", host("db-2", lost)+".")
	}

	address := addresses[2]
	c.kubectl(lost, "delete", "pod", second.Name)
	c.eventually(consumer, sortedLine(addresses[:2]), "lookup", "-n", "5", c.imported("db"))
	if answer := c.probe(consumer, "get", "http://"+address+":8090")[0]; !strings.HasPrefix(answer, "error: ") {
		t.Errorf("the address of the deleted pod is answered by %q", answer)
	}
	c.start(lost, second)
	c.eventually(consumer, lost+"/db-1", "get", "-n", "5", "http://"+host("db-1", lost)+":8090")
	c.expect(consumer, address, "lookup", host("db-1", lost))
}

// sortedLine is a list as the probes lookup and srv print it.
func sortedLine(items []string) string {
	return strings.Join(slices.Sorted(slices.Values(items)), " ")
}

// podNetworksAreSeparate makes sure that a pod's own address is of no use in another cluster.
func podNetworksAreSeparate(t *testing.T) {
	t.Helper()
	var ranges []string
	for _, cluster := range clusters() {
		if network := kubectl(t, cluster, "get", "meshfederation", "demo", "-o", "jsonpath={.spec.podNetwork}"); network == "Flat" {
			t.Fatalf("%s has podNetwork Flat: the run is invalid", cluster)
		}
		ranges = append(ranges, kubectl(t, cluster, "get", "nodes", "-o", "jsonpath={.items[0].spec.podCIDR}"))
	}
	if len(distinct(ranges)) != 1 {
		t.Fatalf("the pod CIDRs %q differ, want them to overlap: the run is invalid", ranges)
	}
}

// etcdAcrossRegions runs one etcd with a member in each cluster. The members have nothing but each other's names.
func etcdAcrossRegions(t *testing.T) {
	c := newCase(t, "etcd")
	podNetworksAreSeparate(t)
	hosts := map[string]string{}
	for _, cluster := range clusters() {
		hosts[cluster] = c.imported("etcd-0." + cluster + ".etcd")
	}
	began := time.Now()
	for _, cluster := range clusters() {
		// A member is ready only with a quorum, so its peers must find it before.
		c.export(cluster, "etcd", "clusterIP: None, publishNotReadyAddresses: true, selector: {app: etcd}, ports: [{name: client, port: 2379}, {name: peer, port: 2380}]")
		if err := lab.StartEtcd(t.Context(), cluster, c.namespace, bin, hosts); err != nil {
			t.Fatal(err)
		}
	}
	for _, cluster := range clusters() {
		c.kubectl(cluster, "rollout", "status", "statefulset/etcd", "--timeout=120s", "--request-timeout=0")
	}
	figure(t, "etcd_three_regions_ready_s", time.Since(began).Seconds(), "s")

	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	has := func(text string) func([]string) bool {
		return func(lines []string) bool { return strings.Contains(lines[0], text) }
	}
	key, value := encode("greeting"), encode("written in "+lost)
	c.await(lost, "a revision", has(`"revision"`),
		"get", "-post", fmt.Sprintf(`{"key": %q, "value": %q}`, key, value), "http://"+hosts[lost]+":2379/v3/kv/put")
	// A serializable read is answered from the member's own copy.
	read := fmt.Sprintf(`{"key": %q, "serializable": true}`, key)
	c.await(consumer, "the value", has(value), "get", "-post", read, "http://"+c.plain("etcd-0.etcd")+":2379/v3/kv/range")
	c.await(consumer, "the value", has(value), "get", "-post", read, "http://"+hosts[backup]+":2379/v3/kv/range")
}
