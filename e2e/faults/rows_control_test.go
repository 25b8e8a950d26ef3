package faults

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/attack"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/script"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// kubectl has to succeed.
func (x *strike) kubectl(cluster string, args ...string) string {
	x.t.Helper()
	out, err := x.cluster(cluster).Kubectl(x.ctx, nil, args...)
	x.must(err)
	return out
}

// everywhere is a condition that has to hold for every cluster's leading operator.
func (x *strike) everywhere(holds func(cluster string, s explain.Status) string) func() string {
	return func() string {
		for name := range x.world.Clusters {
			_, status, err := x.status(x.ctx, name)
			if err != nil {
				return err.Error()
			}
			if trouble := holds(name, status); trouble != "" {
				return trouble
			}
		}
		return ""
	}
}

// counted is a metric of a cluster's leading operator: one series, or the sum of all.
func (x *strike) counted(cluster, name string) float64 {
	x.t.Helper()
	leader, _ := x.leader(cluster)
	return attack.Metric(x.metrics(cluster, leader), name)
}

// store is a client of the policy store with all rights there.
func (x *strike) store() *clientv3.Client {
	x.t.Helper()
	root, members, err := x.StoreRoot()
	x.must(err)
	dial := grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return x.world.Store.Dial(ctx, "tcp", addr) })
	client, err := clientv3.New(clientv3.Config{Endpoints: members, TLS: root, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dial}})
	x.must(err)
	x.t.Cleanup(func() { _ = client.Close() })
	return client
}

// policyKey is where the policy store has a cluster's policy of the shop's namespace.
func policyKey(cluster, name string) string {
	return "/causeway/v1/" + mesh.Federation + "/policies/" + cluster + "/shop/" + name
}

// Row 10. So many policies are there, and so many of them are deleted while the reader sleeps.
const spares, deletedSpares = 60, 40

// compactPastReader cuts the consumer's operators off from the store, deletes policies that they
// know, and has the store forget that it did.
func compactPastReader(x *strike) func() {
	var manifest strings.Builder
	for n := range spares {
		fmt.Fprintf(&manifest, "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: spare-%d, namespace: shop, labels: {spare: %q}}\nspec: {targetRefs: [{name: spare-%d}], regions: [%s]}\n---\n",
			n, strconv.FormatBool(n >= deletedSpares), n, second)
	}
	x.must(x.cluster(second).Apply(x.ctx, manifest.String()))
	eventually(x.t, within(time.Minute), x.knowsSpares(spares))
	x.fault = time.Now()
	heal := x.drop(wan.Direction{From: consumer, To: testbed.StoreSite}, wan.Direction{From: testbed.StoreSite, To: consumer})
	staleStore(x)
	x.kubectl(second, "-n", "shop", "delete", "routingpolicy", "-l", "spare=false", "--wait=true")
	store := x.store()
	eventually(x.t, within(time.Minute), func() string {
		left, err := store.Get(x.ctx, policyKey(second, "spare-"), clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil || left.Count != spares-deletedSpares {
			return fmt.Sprintf("the store has %+v (%v), want %d policies", left, err, spares-deletedSpares)
		}
		_, err = store.Compact(x.ctx, left.Header.Revision)
		x.must(err)
		return ""
	})
	return heal
}

// knowsSpares is a condition: so many of the spare policies are in force in the consumer's cluster.
func (x *strike) knowsSpares(want int) func() string {
	return func() string {
		out := x.kubectl(consumer, "-n", "shop", "get", "effectivepolicies", "-o", "name")
		if got := strings.Count(out, second+".spare-"); got != want {
			return fmt.Sprintf("%d policies of %s are in force in %s, want %d", got, second, consumer, want)
		}
		return ""
	}
}

// readsAgain: what was deleted meanwhile goes out of force, and nothing else.
func readsAgain(x *strike) {
	took := eventually(x.t, within(15*time.Second), x.knowsSpares(spares-deletedSpares))
	x.figure("caught_up_after", took.Seconds(), "s")
	if x.counted(consumer, `causeway_policystore_full_reads_total{cause="compacted"}`) == 0 {
		x.t.Error("the reader has missed nothing that was compacted: the scenario shows nothing")
	}
	x.kubectl(second, "-n", "shop", "delete", "routingpolicy", "-l", "spare")
	eventually(x.t, within(time.Minute), x.knowsSpares(0))
}

// storeCommand is `causewayctl store`, which has to succeed and to say something.
func (x *strike) storeCommand(says string, args ...string) {
	x.t.Helper()
	out, err := x.StoreCommand(x.ctx, args...)
	if err != nil || !strings.Contains(out, says) {
		x.t.Fatalf("causewayctl store %s: %v, want %q in:\n%s", strings.Join(args, " "), err, says, out)
	}
}

// Row 11: what the old backup lacks is an age of 14 hours.
const afterBackup = 14 * time.Hour

// restoreOldStore brings the policy store back from a backup that is older than the policy in force.
func restoreOldStore(x *strike) func() {
	x.writesPolicy(afterBackup - time.Hour)
	backup := filepath.Join(x.t.TempDir(), "store.db")
	x.storeCommand("sha256", "backup", backup)
	x.writesPolicy(afterBackup)
	x.fault = time.Now()
	x.must(x.RestoreStore(x.ctx, backup))
	return func() { x.storeCommand("accepted store", "accept", "--federation", mesh.Federation) }
}

// storeIs is a condition: that is how every cluster stands with the store.
func (x *strike) storeIs(reason string) func() string {
	return x.everywhere(func(cluster string, s explain.Status) string {
		if s.Store.Reason != reason {
			return fmt.Sprintf("%s says of the store: %s, want %s", cluster, s.Store.Reason, reason)
		}
		return ""
	})
}

// recordAge is a condition: that is what the shop's policy says in every cluster.
func (x *strike) recordAge(want time.Duration) func() string {
	return x.everywhere(func(cluster string, s explain.Status) string {
		for _, service := range s.Services {
			if got := time.Duration(service.MaxRecordAgeMS) * time.Millisecond; got != want {
				return fmt.Sprintf("in %s holds a maxRecordAge of %s, want %s", cluster, got, want)
			}
		}
		return ""
	})
}

// refusesStore: all clusters refuse the old store, and none takes anything of it.
func refusesStore(x *strike) {
	eventually(x.t, within(30*time.Second), x.storeIs("Rewound"))
	x.figure("refused_after", time.Since(x.fault).Seconds(), "s")
	if trouble := x.recordAge(afterBackup)(); trouble != "" {
		x.t.Errorf("while the store is refused: %s", trouble)
	}
}

// followsStore: once a person has accepted the store, it is written what it lacks, and followed.
func followsStore(x *strike) {
	eventually(x.t, within(30*time.Second), x.storeIs("Connected"))
	if trouble := x.recordAge(afterBackup)(); trouble != "" {
		x.t.Errorf("once the store was accepted: %s", trouble)
	}
	x.figure("write_once_accepted", x.writesPolicy(afterBackup+time.Hour).Seconds(), "s")
}

// machines are all processes that have the first region's clocks, and Causeway's alone.
func (x *strike) machines() (all, ours []*testbed.Process) {
	for _, name := range x.clusters(first) {
		for _, of := range []map[string][]*testbed.Pod{x.Operators, x.Gateways} {
			for _, pod := range x.replicas(of, name) {
				ours = append(ours, pod.Process)
			}
		}
		c := x.cluster(name)
		all = append(all, c.Etcd, c.APIServer, c.ControllerManager, c.CertManager)
	}
	return append(all, ours...), ours
}

// shift moves the clocks of processes, and puts them right.
func (x *strike) shift(by time.Duration, all []*testbed.Process) (heal func()) {
	x.t.Helper()
	set := func(by time.Duration) {
		for _, p := range all {
			x.must(p.ShiftClock(by))
		}
	}
	heal = x.undo(func() { set(0) })
	set(by)
	return heal
}

// smallSkew is within what certificates are forgiven, and more than the minute by which
// authorities often date them back.
const smallSkew = 4 * time.Minute

// clockAhead has the first region's clocks go ahead, and certificates issued by them: what is new
// there is not valid yet elsewhere. The consumer's gateways are restarted, so that they have to
// meet it.
func clockAhead(x *strike) func() {
	all, _ := x.machines()
	heal := x.shift(smallSkew, all)
	for _, name := range x.clusters(first) {
		x.renew(name)
	}
	eventually(x.t, within(time.Minute), func() string {
		for _, name := range x.clusters(first) {
			if leaf := x.leaf(name); leaf.NotBefore.Before(time.Now()) {
				return fmt.Sprintf("%s shows a certificate that is valid since %s still", name, leaf.NotBefore)
			}
		}
		return ""
	})
	for n := 1; n <= len(x.Gateways[consumer]); n++ {
		x.must(x.ReplaceGateway(x.ctx, x.cluster(consumer), n))
	}
	return heal
}

// renew has cert-manager issue a cluster's certificates anew, as `cmctl renew` does.
func (x *strike) renew(cluster string) {
	condition := fmt.Sprintf(`{"status":{"conditions":[{"type":"Issuing","status":"True","reason":"ManuallyTriggered","message":"by a test","lastTransitionTime":%q}]}}`, time.Now().UTC().Format(time.RFC3339))
	for _, name := range []string{api.CertificateOperator, api.CertificateGateway} {
		x.kubectl(cluster, "-n", mesh.Namespace, "patch", "certificate", name, "--subresource=status", "--type=merge", "-p", condition)
	}
}

// leaf is the certificate that a cluster's first gateway shows.
func (x *strike) leaf(cluster string) *x509.Certificate {
	x.t.Helper()
	raw, err := x.cluster(cluster).Site.Dial(x.ctx, "tcp", x.gateway(cluster))
	x.must(err)
	defer func() { _ = raw.Close() }()
	conn := tls.Client(raw, &tls.Config{
		ServerName: federation.GatewayServerName(mesh.Federation, federation.ClusterName(cluster)), NextProtos: []string{federation.ALPNTunnel},
		InsecureSkipVerify: true, //nolint:gosec // it is looked at, and not used
	})
	x.must(conn.HandshakeContext(x.ctx))
	return conn.ConnectionState().PeerCertificates[0]
}

// skewTold: others see how far that clock is off.
func skewTold(x *strike) {
	eventually(x.t, within(30*time.Second), func() string {
		got := x.counted(consumer, `causeway_gossip_clock_skew_seconds{cluster="`+first+`",peer="`+first+`"}`)
		if off := got - smallSkew.Seconds(); off < -10 || off > 10 {
			return fmt.Sprintf("%s finds the clock of %s %f s ahead, want %s", consumer, first, got, smallSkew)
		}
		x.figure("skew_told", got, "s")
		return ""
	})
}

// leap is so far that no certificate is valid, by the clock that has leapt.
const leap = 24 * time.Hour

// clocksLeapAhead has the clocks of Causeway's own processes in the first region leap: all certificates
// of others have run out, as they see it. Each gateway finds that at its next review, and closes what
// is open.
func clocksLeapAhead(x *strike) func() {
	_, ours := x.machines()
	before := x.revocations()
	heal := x.shift(leap, ours)
	eventually(x.t, within(15*time.Second), func() string {
		now, after, trusting := time.Now(), x.revocations(), 0
		for gateway, n := range after {
			if n == before[gateway] {
				trusting++
			}
		}
		if trusting == len(after) {
			x.fault = now // until then nobody may notice anything
		}
		if trusting > 0 {
			return fmt.Sprintf("%d gateways trust their peers still", trusting)
		}
		x.struckBy = time.Now()
		return ""
	})
	return heal
}

// revocations are how many tunnels each gateway of the first region has closed for their peers'
// certificates, by its process.
func (x *strike) revocations() map[string]float64 {
	out := map[string]float64{}
	for _, name := range x.clusters(first) {
		for _, g := range x.Gateways[name] {
			out[g.Process.Name] = attack.Metric(x.metrics(name, g), "causeway_gateway_tunnels_revoked_total")
		}
	}
	return out
}

// secondServes: who has lost the first region is served by the second.
func secondServes(x *strike) {
	if trouble := x.servedBy(second)(); trouble != "" {
		x.t.Error(trouble)
	}
}

// clocksLeapBack: what was proven then is not valid yet, and has been proven all the same.
func clocksLeapBack(x *strike) func() {
	_, ours := x.machines()
	return x.shift(-leap, ours)
}

// Row 21. TCP alone holds some requests up for longer than clients wait, if a fifth of all packets is
// lost each way.
const (
	rough     = "*<>* loss 20% duplicate 10% reorder 20% by 50ms"
	flips     = 30
	mostFails = 0.02
)

// roughLinks loses, repeats and swaps packets on all links, and compares how soon the word on pods
// arrives then and before. Answers are late meanwhile, and some clients are sent on for that.
func roughLinks(x *strike) {
	before := x.flips()
	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	defer func() { cancel(); wg.Wait() }()
	loads := map[string]*load.Recorder{}
	for _, name := range []string{consumer, first} {
		loads[name] = &load.Recorder{Every: every, Timeout: within(patience), Do: x.clients[name].Request}
		wg.Go(func() { loads[name].Run(ctx) })
	}
	x.fault = time.Now()
	heal := x.undo(func() { x.change("*<>* clear") })
	x.change(rough)
	after := x.flips()
	sameState(x)
	cancel()
	wg.Wait()
	heal()
	x.figure("told_slowest_before", before.Seconds(), "s")
	x.figure("told_slowest", after.Seconds(), "s")
	if *ratios && after > 2*max(before, time.Second) {
		x.t.Errorf("the word on pods took up to %s, and %s on links that lose nothing: at most twice as long, or 2 s, is allowed", after, before)
	}
	for name, r := range loads {
		x.judgeRough(name, r.Results())
	}
	if err := x.awaitFirst(within(wayHome)); err != nil {
		x.t.Errorf("after the fault: %v", err)
	}
	for _, trouble := range x.offences() {
		x.t.Error(trouble)
	}
}

// judgeRough checks one cluster's clients: those at home notice nothing, and of the others few fail.
func (x *strike) judgeRough(cluster string, results []load.Result) {
	x.t.Helper()
	keep(x.t, fmt.Sprintf("row-%d-%s-%s.csv", x.row, x.name, cluster), func(f *os.File) error { return load.WriteCSV(f, x.fault, results) })
	if len(results) < 100 {
		x.t.Fatalf("only %d requests were made from %s: the run is invalid", len(results), cluster)
	}
	h := History{Consumer: cluster, Fault: x.fault, Exporters: x.exporters(), Regions: x.regions, Order: stays}
	if cluster == consumer {
		h.Strays = strays
		failed := float64(load.Failed(results)) / float64(len(results))
		x.figure("failed", 100*failed, "percent")
		x.figure("answered_p99", load.Quantile(results, 0.99).Seconds(), "s")
		if failed > mostFails {
			x.t.Errorf("%d of %d requests from %s failed", load.Failed(results), len(results), cluster)
		}
		results = slices.DeleteFunc(slices.Clone(results), func(r load.Result) bool { return r.Err != nil })
	}
	h.Results = results
	for _, v := range h.Check() {
		x.t.Error(v)
	}
}

func (x *strike) change(text string) {
	change, err := script.ParseChange(text)
	x.must(err)
	x.must(x.world.WAN.Apply(change))
}

// flips lets the second region's pods, which nobody needs, be ready and not in turn, and measures
// the longest until the consumer's operator knew.
func (x *strike) flips() (slowest time.Duration) {
	for n := range flips {
		ready := n%2 == 1
		for _, pod := range x.pods[second] {
			pod.SetReady(ready)
		}
		want := map[bool]uint32{true: uint32(len(x.pods[second]))}[ready] //nolint:gosec // two
		slowest = max(slowest, eventually(x.t, within(20*time.Second), func() string {
			if got := x.readyIn(consumer, second); got != want {
				return fmt.Sprintf("%s counts %d ready pods in %s, want %d", consumer, got, second, want)
			}
			return ""
		}))
	}
	return slowest
}

// unanswered is readyIn's while no operator leads.
const unanswered = 1 << 31

// readyIn is how many pods of the shop one cluster's leader counts in another one.
func (x *strike) readyIn(from, of string) uint32 {
	_, status, _ := x.status(x.ctx, from)
	for _, s := range status.Services {
		for _, c := range s.Candidates {
			if c.Cluster == of {
				return c.Ready
			}
		}
	}
	return unanswered
}

// sameState: all clusters hold the same of every exporter.
func sameState(x *strike) {
	took := eventually(x.t, within(30*time.Second), func() string {
		held := map[string][]string{}
		trouble := x.everywhere(func(cluster string, s explain.Status) string {
			for _, service := range s.Services {
				for _, c := range service.Candidates { // the nearest first
					held[cluster] = append(held[cluster], fmt.Sprintf("%s:%d %s %d/%d", service.Service, service.Port, c.Cluster, c.Ready, c.Total))
				}
			}
			slices.Sort(held[cluster])
			return ""
		})()
		for name, one := range held {
			if !slices.Equal(one, held[consumer]) || len(one) != len(x.exporters()) || !strings.HasSuffix(one[0], " 2/2") {
				return fmt.Sprintf("%s holds %v, %s %v", name, one, consumer, held[consumer])
			}
		}
		return trouble
	})
	x.figure("same_state_after", took.Seconds(), "s")
}

// poisons are specs that no policy may have. What has the same name in the store stands there as
// its author would have written it, without an API server that refuses it.
func poisons() map[string]map[string]any {
	many := make([]map[string]string, 10_000)
	for n := range many {
		many[n] = map[string]string{"namespace": "shop", "name": fmt.Sprintf("service-%d", n)}
	}
	return map[string]map[string]any{
		"cyclic failover": {"regions": []string{first, second, first}},
		"no targets":      {"targetRefs": []any{}, "targets": []any{}},
		"10,000 rules":    {"targetRefs": many, "targets": many},
		"1.4 MiB":         {"regions": []string{strings.Repeat("a", 1400<<10)}},
		"bad expression":  {"maxRecordAge": "(["},
	}
}

// poisonPolicies tries all by kubectl, and then writes them into the store, under the seal of the
// policy's own author.
func poisonPolicies(x *strike) func() {
	before := x.inForce()
	patch := x.patchesPolicy()
	x.must(patch(nil)) // what is refused below is refused for what it says
	slowest := time.Duration(0)
	for name, fields := range poisons() {
		began := time.Now()
		if err := patch(fields); err == nil || !strings.Contains(err.Error(), `"checkout" is invalid`) {
			x.t.Errorf("%s: the API server does not call it invalid: %.500v", name, err)
		}
		slowest = max(slowest, time.Since(began))
	}
	x.must(patch(nil)) // if one was taken
	x.figure("refused_at_admission", slowest.Seconds(), "s")
	var refused, mended time.Duration
	for name, spec := range poisons() {
		no, good := x.poisonStore(name, spec)
		refused, mended = max(refused, no), max(mended, good)
		if after := x.inForce(); !slices.Equal(before, after) {
			x.t.Errorf("%s: in force were %v, and are %v", name, before, after)
		}
	}
	x.figure("refused_in_store", refused.Seconds(), "s")
	x.figure("put_right_in_store", mended.Seconds(), "s")
	return func() {}
}

// patchesPolicy writes the shop's policy as it is now, with other fields over its own, by kubectl.
func (x *strike) patchesPolicy() func(fields map[string]any) error {
	x.t.Helper()
	var spec map[string]any
	x.must(json.Unmarshal([]byte(x.kubectl(consumer, "-n", "shop", "get", "routingpolicy", "checkout", "-o", "jsonpath={.spec}")), &spec))
	return func(fields map[string]any) error {
		changed := maps.Clone(spec)
		maps.Copy(changed, fields)
		patch, err := json.Marshal([]any{map[string]any{"op": "replace", "path": "/spec", "value": changed}})
		x.must(err)
		_, err = x.cluster(consumer).Kubectl(x.ctx, bytes.NewReader(patch), "-n", "shop", "patch", "routingpolicy", "checkout", "--type=json", "--patch-file=/dev/stdin")
		return err
	}
}

// inForce is what the shop's policy says in each cluster.
func (x *strike) inForce() (out []string) {
	for _, name := range []string{consumer, first, second} {
		out = append(out, x.kubectl(name, "-n", "shop", "get", "effectivepolicy", consumer+".checkout", "-o", "jsonpath={.spec.targets} {.spec.regions} {.spec.maxRecordAge}"))
	}
	return out
}

// poisonStore writes fields over those of the shop's policy, and measures until the others have
// refused it, and until its author has put the good one back.
func (x *strike) poisonStore(name string, fields map[string]any) (refused, mended time.Duration) {
	x.t.Helper()
	const refusals = "causeway_policystore_refused_values_total"
	key, store := policyKey(consumer, "checkout"), x.store()
	held, err := store.Get(x.ctx, key)
	x.must(err)
	var value map[string]any
	x.must(json.Unmarshal(held.Kvs[0].Value, &value))
	delete(value, "seal")
	maps.Copy(value, fields)
	content, err := json.Marshal(value)
	x.must(err)
	cert, err := tls.X509KeyPair(x.secret(consumer, api.CertificateOperator, "tls.crt"), x.secret(consumer, api.CertificateOperator, "tls.key"))
	x.must(err)
	poison, err := policystore.Seal(&cert, key, content)
	if errors.Is(err, policystore.ErrTooLarge) {
		poison, err = content, nil
	}
	x.must(err)
	before := map[string]float64{first: x.counted(first, refusals), second: x.counted(second, refusals)}
	_, err = store.Put(x.ctx, key, string(poison))
	x.must(err)
	written := time.Now()
	eventually(x.t, within(2*time.Second), func() string {
		for reader, was := range before {
			if x.counted(reader, refusals) == was {
				return fmt.Sprintf("%s: %s has not refused it", name, reader)
			}
		}
		return ""
	})
	refused = time.Since(written)
	eventually(x.t, within(10*time.Second), func() string {
		if now, err := store.Get(x.ctx, key); err != nil || !bytes.Equal(now.Kvs[0].Value, held.Kvs[0].Value) {
			return fmt.Sprintf("%s: its author has not put the good one back (%v)", name, err)
		}
		return ""
	})
	return refused, time.Since(written)
}

// gateway is the address of a cluster's first gateway.
func (x *strike) gateway(cluster string) string {
	return net.JoinHostPort(x.Gateways[cluster][0].Spec.Addr.String(), strconv.Itoa(int(x.Gateways[cluster][0].Spec.Ports["gateway"])))
}

// secret is a field of one of Causeway's Secrets in a cluster.
func (x *strike) secret(cluster, name, field string) []byte {
	x.t.Helper()
	path := "jsonpath={.data." + strings.ReplaceAll(field, ".", `\.`) + "}"
	data, err := base64.StdEncoding.DecodeString(x.kubectl(cluster, "-n", mesh.Namespace, "get", "secret", name, "-o", path))
	x.must(err)
	return data
}
