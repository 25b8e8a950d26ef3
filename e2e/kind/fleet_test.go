//go:build e2ekind

package kind_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

const (
	fleetSample = root + "/config/samples/fleet"
	system      = "--namespace=causeway-system"
)

// commit is the content of a fleet's repository at one time.
type commit struct {
	chart, tag string
	// keepCRDs leaves the CRDs as they are.
	keepCRDs bool
	// files are named as in the sample.
	files map[string]string
}

// fleet applies commits to the lab's clusters: with Helm 4 where helm says so, and else rendered, with Flux's applier.
// The applications always take Flux's applier.
type fleet struct {
	dir     string
	helm    map[string]bool
	history []commit
	// next is the work tree.
	next commit
	traffic
}

func must[T any](t *testing.T, value T, err error) T {
	t.Helper()
	noError(t, err)
	return value
}

func sampleFile(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(fleetSample, name))
	return must(t, string(text), err)
}

// newFleet has the sample's applications in its work tree.
func newFleet(t *testing.T, helm ...string) *fleet {
	if env("E2E_GITOPS") == "" {
		t.Skip("run `make e2e-gitops`")
	}
	f := &fleet{dir: t.TempDir(), helm: map[string]bool{}, next: commit{chart: root + "/config/chart", tag: env("IMAGE_TAG"), files: map[string]string{}}}
	for _, cluster := range helm {
		f.helm[cluster] = true
	}
	f.take(t, "apps/checkout.yaml", "apps/db.yaml")
	return f
}

func (f *fleet) take(t *testing.T, names ...string) {
	for _, name := range names {
		f.next.files[name] = sampleFile(t, name)
	}
}

// edit replaces the matches of a pattern in a file of the work tree.
func (f *fleet) edit(t *testing.T, name, pattern, text string) {
	t.Helper()
	edited := regexp.MustCompile(pattern).ReplaceAllString(f.next.files[name], text)
	if edited == f.next.files[name] {
		t.Fatalf("%s has no %s", name, pattern)
	}
	f.next.files[name] = edited
}

func (f *fleet) commit() commit {
	c := f.next
	c.files = maps.Clone(c.files)
	f.history = append(f.history, c)
	return c
}

func (f *fleet) head() commit { return f.history[len(f.history)-1] }

func tool(ctx context.Context, in, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(bin, program), args...)
	var problem strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+lab.Kubeconfig), strings.NewReader(in), &problem
	text, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %v: %w\n%s", program, args, err, &problem)
	}
	return string(text), err
}

func helm4(ctx context.Context, cluster string, args ...string) (string, error) {
	return tool(ctx, "", "gitops/bin/helm", append(args, system, "--kube-context", cluster)...)
}

// flux syncs one Kustomization, and returns what that has changed.
func (f *fleet) flux(ctx context.Context, cluster, name, manifests string, wait time.Duration) (string, error) {
	return tool(ctx, manifests, "fluxsync", "-context", cluster, "-inventory", filepath.Join(f.dir, cluster+"."+name), "-wait", wait.String())
}

// install applies a commit's chart in a cluster. With a wait, it also waits until kstatus finds every object current.
func (f *fleet) install(ctx context.Context, cluster string, c commit, wait time.Duration) (changed string, err error) {
	args := []string{"causeway", c.chart, "--set-string=image.tag=" + c.tag, "--set=image.repository=causeway,gateway.expose.type=NodePort,dns.replicas=1", fmt.Sprint("--set=hooks.crds=", !c.keepCRDs)}
	for i, name := range []string{"federation.yaml", "reference.yaml", "clusters/" + cluster + ".yaml"} {
		path := filepath.Join(f.dir, fmt.Sprint(cluster, i))
		if err := os.WriteFile(path, []byte(c.files[name]), 0o600); err != nil {
			return "", err
		}
		args = append(args, "--values", path)
	}
	if f.helm[cluster] {
		if wait > 0 {
			args = append(args, "--wait", "--timeout", wait.String())
		}
		_, err = helm4(ctx, cluster, append([]string{"upgrade", "--install"}, args...)...)
		return "", err
	}
	rendered, err := helm4(ctx, cluster, append([]string{"template", "--no-hooks", "--api-versions=cert-manager.io/v1"}, args...)...)
	if err != nil {
		return "", err
	}
	if !c.keepCRDs {
		crds, err := helm4(ctx, cluster, "show", "crds", c.chart)
		if err == nil {
			changed, err = f.flux(ctx, cluster, "crds", crds, 0)
		}
		if err != nil {
			return "", err
		}
	}
	more, err := f.flux(ctx, cluster, "causeway", rendered, wait)
	return changed + more, err
}

func (f *fleet) applyApps(ctx context.Context, cluster string, c commit, wait time.Duration) (string, error) {
	return f.flux(ctx, cluster, "apps", c.files["apps/checkout.yaml"]+"\n---\n"+c.files["apps/db.yaml"]+"\n---\n"+c.files["operations/drain.yaml"], wait)
}

// sync applies a commit to some clusters, or to all, at the same time.
func (f *fleet) sync(t *testing.T, c commit, wait time.Duration, only ...string) {
	t.Helper()
	inEveryCluster(t, func(cluster string) error {
		if len(only) > 0 && !slices.Contains(only, cluster) {
			return nil
		}
		_, err := f.install(t.Context(), cluster, c, wait)
		if err == nil {
			_, err = f.applyApps(t.Context(), cluster, c, wait)
		}
		return err
	})
}

// healthy is how long a sync waits for its objects.
const healthy = 5 * time.Minute

// replay applies the first and the previous commit again until the operators have judged them, and then the newest.
// The members, and the database's only writer, must stay as they are.
func (f *fleet) replay(t *testing.T, only ...string) {
	t.Helper()
	before := federationField(t, consumer, "{.status.members[*].name} {.status.reference.authors[*].cluster}")
	for _, i := range slices.Compact([]int{0, len(f.history) - 2}) {
		f.sync(t, f.history[i], 0, only...)
		inEveryCluster(t, func(cluster string) error { return awaitJudged(within(t, time.Minute), cluster) })
		f.awaitWriter(t)
	}
	f.sync(t, f.head(), healthy, only...)
	if after := federationField(t, consumer, "{.status.members[*].name} {.status.reference.authors[*].cluster}"); after != before {
		t.Fatalf("old commits have changed the members and authors from %s to %s", before, after)
	}
}

func awaitJudged(ctx context.Context, cluster string) error {
	return kind.Await(ctx, "the operator of "+cluster, func(ctx context.Context) error {
		text, err := lab.Kubectl(ctx, cluster, "get", "meshfederations,routingpolicies", "--all-namespaces", "--output=jsonpath={.items[*].metadata.generation}/{.items[*].status.observedGeneration}")
		if want, have, _ := strings.Cut(text, "/"); want != have {
			return fmt.Errorf("it has seen the generations %s of %s", have, want)
		}
		return err
	})
}

func federationField(t *testing.T, cluster, path string) string {
	t.Helper()
	return kubectl(t, cluster, "get", "meshfederation/prod", "--output=jsonpath="+path)
}

// awaitReason waits until a condition of an object has a reason, and returns its message.
func awaitReason(t *testing.T, cluster, object, condition, reason string) (message string) {
	t.Helper()
	noError(t, kind.Await(within(t, 3*time.Minute), fmt.Sprintf("%s in %s to say %s", object, cluster, reason), func(ctx context.Context) error {
		text, err := lab.Kubectl(ctx, cluster, "--namespace=shop", "get", object, `--output=jsonpath={range .status.conditions[?(@.type=="`+condition+`")]}{.reason}: {.message}{end}`)
		if message = text; !strings.HasPrefix(text, reason+":") {
			return errors.Join(err, errors.New(text))
		}
		return nil
	}))
	return message
}

// recordReference copies a member's status.reference into the work tree, once it has that many authors.
func (f *fleet) recordReference(t *testing.T, cluster string, authors int) {
	noError(t, kind.Await(within(t, time.Minute), "the reference", func(context.Context) error {
		text := federationField(t, cluster, "{.status.reference}")
		if f.next.files["reference.yaml"] = "federation: {reference: " + text + "}\n"; strings.Count(text, `"cluster"`) != authors {
			return errors.New(text)
		}
		return nil
	}))
}

func newSecret() (secret, hash string) {
	secret = fmt.Sprintf("%x", sha256.Sum256([]byte(rand.Text()+rand.Text())))
	return secret, fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(secret)))
}

func giveSecret(t *testing.T, cluster, secret string) {
	kubectl(t, cluster, system, "delete", "secret", "causeway-join", "--ignore-not-found")
	kubectl(t, cluster, system, "create", "secret", "generic", "causeway-join", "--from-literal=secret="+secret+"\n")
}

// furnish gives an empty cluster cert-manager's webhook, a volume, and the applications' pods.
func furnish(t *testing.T, cluster string) {
	ctx := within(t, 5*time.Minute)
	kubectl(t, cluster, "create", "namespace", "shop")
	kubectl(t, cluster, "create", "namespace", "causeway-system")
	noError(t, errors.Join(lab.StartWebhook(ctx, cluster, bin), lab.SupplyVolume(ctx, cluster),
		lab.StartPods(ctx, cluster, "shop", kind.Pod{Name: "checkout", App: "checkout"}, kind.Pod{Name: "db", App: "db", Port: 5432})))
}

// wipe kills a cluster, and builds an empty one in its place.
func (f *fleet) wipe(t *testing.T, cluster string) {
	f.kill(t, cluster)
	noError(t, lab.Rebuild(within(t, 10*time.Minute), cluster, cluster, bin))
	furnish(t, cluster)
	f.callDatabase(t, cluster)
}

func (f *fleet) promote(t *testing.T) {
	f.edit(t, "apps/db.yaml", `cluster: us-east, promotion: 1`, "cluster: eu-west, promotion: 2")
	f.sync(t, f.commit(), healthy)
	f.writer = consumer
	f.awaitWriter(t)
}
