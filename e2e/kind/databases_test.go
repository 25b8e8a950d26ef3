//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	manual "github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/internal/stateful"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// databaseStory runs real PostgreSQL, MySQL, Redis and Patroni in pods. All of them come in the image of hack/stretched-images.sh.
type databaseStory struct {
	reader *manual.Reader
	// programs is the directory of mysqld and redis-server, on this machine and in the image.
	programs string
}

func (s *databaseStory) play(t *testing.T) {
	playStory(t,
		chapter{"ThreeClustersHaveImagesAndVolumes", s.prepare},
		chapter{"MySQLIsCheckedFromNowOn", s.startMySQL},
		chapter{"TheSecondCopyServesNothingUnasked", s.startPair},
		chapter{"TheGuidesSwitchAndItsWayBackLoseNoRow", s.switchPair},
		chapter{"AHungRedisIsNamedAndNotPromoted", s.hangRedis},
		chapter{"ChecksAndADrillBlockNobody", s.drillMySQL},
		chapter{"PatroniSwitchesInOneCommand", s.switchPatroni},
	)
}

var pair = []string{lost, backup}

func (s *databaseStory) prepare(t *testing.T) {
	federate(t, []string{backup, consumer})
	ctx := within(t, 10*time.Minute)
	s.reader, s.programs = newSampleReader(t), filepath.Join(bin, "databases", "bin")
	loadStandIns(t, filepath.Join(s.programs, "mysqld"), filepath.Join(s.programs, "redis-server"))
	for _, cluster := range pair {
		noError(t, lab.SupplyNamedVolume(ctx, cluster, "e2e-postgres"))
		_, err := lab.Exec(ctx, cluster, "chown", "999:999", "/var/e2e-postgres")
		noError(t, err)
	}
}

// run starts a pod with a shell script, and waits until it runs. Its processes are no init, so the script can be frozen.
// fields are further ones of its spec.
func run(t *testing.T, cluster, name, script string, fields ...string) {
	t.Helper()
	shop(t).apply(cluster, fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata: {name: %[1]s, labels: {app: %[1]s}}
spec:
  shareProcessNamespace: true
  %[4]s
  securityContext: {runAsUser: 65532}
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: patroni:bookworm
    command: [sh, -ec, %[2]q]
    env: [{name: PGPASSWORD, value: %[3]s}, {name: PGUSER, value: postgres}, {name: PGCONNECT_TIMEOUT, value: "2"}]
`, name, "PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin\n"+strings.ReplaceAll(script, "$", "$$"), stateful.Password, strings.Join(fields, "\n  ")))
	shop(t).kubectl(cluster, "wait", "pod/"+name, "--for=condition=Ready", "--timeout=120s", "--request-timeout=0")
}

// awaitLog waits until a pod has logged a text so many times, and returns its log.
func awaitLog(t *testing.T, cluster, pod, text string, times int) (log string) {
	t.Helper()
	noError(t, kind.Await(within(t, 6*time.Minute), fmt.Sprintf("%d times %q from %s", times, text, pod), func(context.Context) error {
		if log = shop(t).kubectl(cluster, "logs", pod); strings.Count(log, text) < times {
			return fmt.Errorf("it ends with %q", log[max(0, len(log)-500):])
		}
		return nil
	}))
	return log
}

func awaitPassing(t *testing.T, cluster, export string) {
	t.Helper()
	shop(t).kubectl(cluster, "wait", "serviceexport/"+export, "--for=condition=federation.causeway.dev/HealthCheckPassing", "--timeout=120s", "--request-timeout=0")
}

func fence(t *testing.T, name, active string) {
	t.Helper()
	shop(t).apply(lost, fmt.Sprintf("apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: %[1]s, annotations: {federation.causeway.dev/allow-unbound: 'true'}}\n"+
		"spec: {targetRefs: [{name: %[1]s}], active: {cluster: %[2]s, lease: 10s}}", name, active))
	shop(t).kubectl(lost, "wait", "routingpolicy/"+name, "--for=jsonpath={.status.active.phase}=Open", "--timeout=60s", "--request-timeout=0")
}

// followGuide runs some sections of databases.md.
func (s *databaseStory) followGuide(t *testing.T, sections ...string) {
	t.Helper()
	page := manual.Page{File: "databases.md", NotRun: map[string]string{}}
	for _, section := range manual.Pages()[slices.IndexFunc(manual.Pages(), func(p manual.Page) bool { return p.File == page.File })].Kind {
		if !slices.Contains(sections, section) {
			page.NotRun[section] = "another step runs it"
		}
	}
	follow(t, s.reader, page)
}

func (s *databaseStory) startPair(t *testing.T) {
	s.followGuide(t, "Start the pair")
	awaitOutput(t, backup, "AwaitingPolicy", "--namespace=shop", "get", "serviceexport", "db", `--output=jsonpath={.status.conditions[?(@.type=="FenceInForce")].reason}`)
	run(t, backup, "reader", `while sleep 0.2; do psql -h db.shop -Atc "SELECT 'standby ' || pg_is_in_recovery()" || echo no answer; done`)
	before := strings.Count(awaitLog(t, backup, "reader", "standby false", 5), "no answer")
	shop(t).kubectl(lost, "scale", "statefulset", "postgres", "--replicas=0")
	down := awaitLog(t, backup, "reader", "no answer", before+25)
	shop(t).kubectl(lost, "scale", "statefulset", "postgres", "--replicas=1")
	if log := awaitLog(t, backup, "reader", "standby false", strings.Count(down, "standby false")+5); strings.Contains(log, "standby true") {
		t.Errorf("the second copy has served %d calls", strings.Count(log, "standby true"))
	}
	shop(t).kubectl(backup, "delete", "pod", "reader")

	if _, err := lab.Kubectl(t.Context(), lost, "--namespace=shop", "delete", "serviceexport", "db"); !strings.Contains(story.Trouble(err), "only through this export") {
		t.Errorf("a prune of the export: %v", err)
	}
}

// losesNoRow inserts rows from the consumer's cluster during each step, and then looks for those that were acknowledged.
func losesNoRow(t *testing.T, service string, steps ...func()) {
	t.Helper()
	psql := "psql -Atq -h " + service + ".shop.svc.clusterset.local -c "
	run(t, consumer, "writer", "until "+psql+`'CREATE TABLE IF NOT EXISTS orders (id bigint)'; do sleep 1; done
		i=0; while sleep 0.05; do i=$((i+1)); `+psql+`"INSERT INTO orders VALUES ($i)" && echo "row $i" || :; done`)
	log := awaitLog(t, consumer, "writer", "row ", 20)
	for _, step := range steps {
		step()
		log = awaitLog(t, consumer, "writer", "row ", strings.Count(shop(t).kubectl(consumer, "logs", "writer"), "row ")+20)
	}
	stored := strings.Fields(shop(t).kubectl(consumer, "exec", "writer", "--", "sh", "-c", "/usr/lib/postgresql/15/bin/"+psql+"'SELECT id FROM orders'"))
	for line := range strings.Lines(log) {
		if id, acknowledged := strings.CutPrefix(strings.TrimSpace(line), "row "); acknowledged && !slices.Contains(stored, id) {
			t.Errorf("row %s is lost", id)
		}
	}
	if strings.Contains(log, "read-only transaction") {
		t.Errorf("a standby has got %d writes", strings.Count(log, "read-only transaction"))
	}
	figure(t, service+"_acknowledged_rows", float64(strings.Count(log, "row ")), "count")
	shop(t).kubectl(consumer, "delete", "pod", "writer")
}

func (s *databaseStory) switchPair(t *testing.T) {
	s.followGuide(t, "Name the active cluster")
	for _, cluster := range pair {
		if text, _ := lab.Ctl(t.Context(), cluster, "", "check"); strings.Contains(text, "second-export") || !strings.Contains(text, "only us-east serves shop/db") {
			t.Errorf("check says in %s:\n%s", cluster, text)
		}
	}
	losesNoRow(t, "db", func() { s.followGuide(t, "Switch to the standby", "Go back") })
	for _, cluster := range pair {
		shop(t).kubectl(cluster, "scale", "statefulset", "postgres", "--replicas=0")
	}
}

// redisPool is five clients that keep their connections, and give up on an answer after a second.
const redisPool = `python3 -uc '
import socket, threading, time
def client():
    while True:
        try:
            with socket.create_connection(("redis.shop.svc.clusterset.local", 6379), 1) as s:
                while not s.sendall(b"PING\r\n") and s.recv(64):
                    print("served")
                    time.sleep(0.25)
        except OSError:
            pass
        time.sleep(0.1)
for _ in range(5): threading.Thread(target=client).start()'`

func (s *databaseStory) hangRedis(t *testing.T) {
	signal := func(cluster, name string) {
		shop(t).kubectl(cluster, "exec", "redis", "--", "sh", "-c", "read -r pid </tmp/pid; kill -"+name+" $pid")
	}
	for _, cluster := range pair {
		run(t, cluster, "redis", "exec "+s.programs+"/redis-server --protected-mode no --dir /tmp --pidfile /tmp/pid")
		shop(t).apply(cluster, service("redis", "selector: {app: redis}, ports: [{port: 6379}]"))
		printed, err := s.reader.Run(t.Context(), manual.Block{Text: "causewayctl export shop/redis --context " + cluster}) // with its warnings
		noError(t, err)
		story.Contains(t, printed, "--health-check Redis")
	}
	fence(t, "redis", lost)
	run(t, consumer, "pool", redisPool)
	awaitLog(t, consumer, "pool", "served", 200)

	signal(backup, "STOP")
	ctlIn(lost).Fails(t, "promote shop/redis --to "+backup, "nothing was promoted", "no answer within")
	signal(backup, "CONT")

	signal(lost, "STOP")
	began := time.Now()
	ctlIn(consumer).AwaitText(t, "explain shop/redis", "Pods in us-east do not answer", "causewayctl promote shop/redis")
	if figure(t, "redis_hang_named_s", time.Since(began).Seconds(), "s"); time.Since(began) > 25*time.Second {
		t.Error("the hang was named too late")
	}
	ctlIn(consumer).AwaitFailure(t, "check --service shop/redis")
	signal(lost, "CONT")
	shop(t).kubectl(consumer, "delete", "pod", "pool")

	for _, cluster := range pair {
		ctl(t, cluster, "export shop/redis --health-check Redis")
		awaitPassing(t, cluster, "redis")
	}
	signal(lost, "STOP")
	began = time.Now()
	shop(t).kubectl(lost, "wait", "serviceexport/redis", "--for=condition=federation.causeway.dev/HealthCheckPassing=False", "--timeout=30s", "--request-timeout=0")
	figure(t, "redis_hang_checked_s", time.Since(began).Seconds(), "s")
	ctlIn(lost).Run(t, "promote shop/redis --to "+backup, "is open in "+backup)
	signal(lost, "CONT")
}

func (s *databaseStory) startMySQL(t *testing.T) {
	mysqld := s.programs + "/mysqld --no-defaults --datadir=/tmp/data "
	for _, cluster := range pair {
		// MySQL looks up each client's name before it greets, and counts no errors of an address while that fails.
		hosts := kubectl(t, cluster, system, "get", "pods", "--selector=app.kubernetes.io/name=causeway-gateway",
			`--output=jsonpath={range .items[*]}{"{ip: "}{.status.podIP}{", hostnames: ["}{.metadata.name}{"]}, "}{end}`)
		run(t, cluster, "mysql", mysqld+"--initialize-insecure; echo \"CREATE USER shop IDENTIFIED BY 'x';\" >/tmp/init.sql\n"+
			"exec "+mysqld+"--init-file=/tmp/init.sql --mysqlx=OFF --performance-schema=OFF --max-connect-errors=10 --log-error-verbosity=3", "hostAliases: ["+hosts+"]")
	}
	for _, cluster := range pair {
		awaitLog(t, cluster, "mysql", "ready for connections", 1)
		shop(t).apply(cluster, service("mysql", "selector: {app: mysql}, ports: [{port: 3306}]"))
		ctl(t, cluster, "export shop/mysql --health-check MySQL --health-check-interval 500ms")
		awaitPassing(t, cluster, "mysql")
	}
	shop(t).apply(lost, "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: mysql}\nspec: {targetRefs: [{name: mysql}], regions: [us-east, us-west]}")
	shop(t).kubectl(backup, "wait", "serviceexport/mysql", "--for=condition=Ready", "--timeout=60s", "--request-timeout=0") // a drill needs the second copy
}

// drillMySQL relies on the check to tell of a block: TestRealMySQL shows that it does.
func (s *databaseStory) drillMySQL(t *testing.T) {
	for _, fault := range []string{"BlackHole", "Hang"} {
		file := filepath.Join(t.TempDir(), "drill.yaml")
		noError(t, os.WriteFile(file, fmt.Appendf(nil, "apiVersion: federation.causeway.dev/v1alpha1\nkind: FailoverDrill\nmetadata: {name: mysql-%s}\n"+
			"spec: {target: {region: us-east, service: {namespace: shop, name: mysql}}, fault: {type: %s}, duration: 20s, "+
			"objectives: {recoveryTime: 15s, maxErrorRate: 50%%}, guards: {maxErrorRate: 100%%}}", strings.ToLower(fault), fault), 0o600))
		ctlIn(lost).Run(t, "drill run -f "+file, "probes ended at the exporter's gateway")
	}
	for _, cluster := range pair {
		if log := awaitLog(t, cluster, "mysql", "Access denied for user 'causeway'", 1000); strings.Contains(log, "reading communication packets") {
			t.Errorf("%d connections to %s have broken off", strings.Count(log, "reading communication packets"), cluster)
		}
		awaitPassing(t, cluster, "mysql")
		shop(t).kubectl(cluster, "delete", "pod", "mysql", "redis")
	}
}

// patroniAPI is a Python program that posts to the REST API of its pod's Patroni.
const patroniAPI = `import base64, os, sys, urllib.request
login = base64.b64encode(("patroni:" + os.environ["PASSWORD"]).encode()).decode()
request = urllib.request.Request("http://" + os.environ["POD_IP"] + ":8008/switchover", sys.argv[1].encode(), {"Authorization": "Basic " + login})
print(urllib.request.urlopen(request).read())`

func (s *databaseStory) switchPatroni(t *testing.T) {
	for _, cluster := range clusters() {
		for _, system := range []string{"etcd", "patroni"} {
			noError(t, lab.SupplyNamedVolume(t.Context(), cluster, "e2e-"+system))
		}
		shop(t).kubectl(cluster, "create", "configmap", "member", "--from-literal=cluster="+cluster)
		shop(t).kubectl(cluster, "create", "secret", "generic", "patroni", "--from-literal=password="+stateful.Password)
		shop(t).kubectl(cluster, "apply", "-f", root+"/config/samples/stretched/etcd.yaml", "-f", root+"/config/samples/stretched/patroni.yaml")
	}
	for _, cluster := range clusters() {
		shop(t).kubectl(cluster, "rollout", "status", "statefulset", "etcd", "patroni", "--timeout=300s", "--request-timeout=0")
		shop(t).apply(cluster, service("ha", "selector: {app: patroni}, ports: [{port: 5432}]"))
		ctl(t, cluster, "export shop/ha --health-check PostgreSQL --primary-check HTTP --primary-check-port 8008 --primary-check-path /primary")
	}
	ask := func(cluster, query string) string {
		return shop(t).kubectl(cluster, "exec", "patroni-0", "--", "sh", "-c", `PGPASSWORD=$PASSWORD /usr/lib/postgresql/15/bin/psql -At -h $POD_IP -U postgres -c "$0"`, query)
	}
	var from, to string
	noError(t, kind.Await(within(t, 2*time.Minute), "a primary with a synchronous standby", func(context.Context) error {
		for _, from = range clusters() {
			if to = ask(from, "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync' AND current_setting('synchronous_standby_names') <> '*'"); to != "" {
				return nil
			}
		}
		return os.ErrNotExist
	}))
	fence(t, "ha", from)
	losesNoRow(t, "ha", func() {
		said := make(chan string, 1)
		go func() {
			out, err := lab.Ctl(t.Context(), lost, "", "promote", "shop/ha", "--to", to, "--timeout", "3m")
			said <- out + story.Trouble(err)
		}()
		shop(t).kubectl(lost, "wait", "routingpolicy/ha", "--for=jsonpath={.status.active.phase}=Paused", "--timeout=60s", "--request-timeout=0")
		story.Contains(t, shop(t).kubectl(lost, "get", "routingpolicy/ha", "--output=jsonpath={.status.active.message}"), "status 503")
		shop(t).kubectl(from, "exec", "patroni-0", "--request-timeout=0", "--", "python3", "-c", patroniAPI, fmt.Sprintf(`{"leader": %q, "candidate": %q}`, from, to))
		story.Contains(t, <-said, "shop/ha is open in "+to)
	})
}

// newSampleReader follows the pages that apply samples.
func newSampleReader(t *testing.T) *manual.Reader {
	t.Helper()
	clone, err := filepath.Abs(root)
	noError(t, err)
	return &manual.Reader{
		Dir: clone, Timeout: 10 * time.Minute, Start: (*exec.Cmd).Start,
		Env: append(os.Environ(), "KUBECONFIG="+lab.Kubeconfig, "AUTHOR="+lost, "PASSWORD="+stateful.Password),
	}
}

// loadStandIns gives the clusters the images that the samples name, with further programs of this machine.
func loadStandIns(t *testing.T, programs ...string) {
	t.Helper()
	ctx, archive := within(t, 10*time.Minute), filepath.Join(bin, "stretched-images.tar")                                                  // the lab loads it again into a rebuilt cluster
	script := exec.CommandContext(ctx, filepath.Join(root, "hack", "stretched-images.sh"), append([]string{bin, archive}, programs...)...) //nolint:gosec // the repository's own script
	if said, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	noError(t, lab.Load(ctx, archive))
}
