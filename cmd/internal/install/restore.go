package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
)

// PlanRestore plans the installation of a founder from its backup. The options change the values that it had.
func PlanRestore(ctx context.Context, c *Cluster, b *backup.Backup, o InitOptions) (*Plan, error) {
	given, err := o.values()
	if err != nil {
		return nil, err
	}
	setGiven(given, map[string]string{
		"federation.name": o.Federation, "cluster.name": o.Cluster, "cluster.jurisdiction": o.Jurisdiction, "store.storageClass": o.StorageClass,
	})
	if err := refusal(checkRestorable(b, given)...); err != nil {
		return nil, err
	}
	previous, err := c.installed(ctx)
	if err != nil {
		return nil, err
	}
	begun, err := builtinstore.ReadRestore(ctx, c.kube, namespace)
	if err != nil {
		return nil, err
	}
	var values release.Values
	var faults []error
	switch {
	case previous != nil && !begun.Backup.Equal(b.Taken):
		return nil, refusal(fmt.Errorf("this cluster is installed as %s of federation %s, and the backup of %s of federation %s needs a cluster without Causeway: check --context",
			previous.Values.Text("cluster.name"), previous.Values.Text("federation.name"), b.Founder.Cluster, b.Federation))
	case previous != nil:
		if values, err = c.continued(previous, given); err != nil {
			return nil, refusal(err)
		}
	default:
		values, faults = restoredValues(ctx, c, b, given)
		faults = append(faults, checkEmpty(ctx, c, b, begun), b.CheckOriginalGone(ctx), b.CheckStoreGone(ctx))
		faults = append(faults, c.checkSecretNames(ctx, values)...)
	}
	if err := refusal(append(faults, c.check(ctx, values, o.DNS)...)...); err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, previous, values, o.DNS)
	if err == nil {
		p.backup = b
	}
	return p, err
}

// checkRestorable refuses a backup that no cluster can take, and values under which the members would not
// know the founder again.
func checkRestorable(b *backup.Backup, given release.Values) (faults []error) {
	if name := given.Text("federation.name"); name != "" && name != b.Federation {
		return []error{fmt.Errorf("the backup is of federation %s, not of %s: name another file, or leave out --federation", b.Federation, name)}
	}
	if len(b.Voters) > 0 {
		faults = append(faults, fmt.Errorf("the policy store had voting members in %v too, and a restore would found a second store: "+
			"run `causewayctl token create --replace %s` in another author, and join with that token", b.Voters, b.Founder.Cluster))
	}
	for _, path := range []string{"cluster.name", "cluster.region", "cluster.jurisdiction", "cluster.instanceID", "trustDomain"} {
		if text, was := given.Text(path), b.Values.Text(path); text != "" && text != was {
			faults = append(faults, fmt.Errorf("%s is given as %q, but the members know it as %q: leave it out", path, text, was))
		}
	}
	values := b.Values.With(given)
	if ownStore(values) || !values.Bool("store.enabled") || values.Bool("store.join") {
		faults = append(faults, errors.New("the members use the founder's built-in policy store: leave out --store-endpoints, store.enabled and store.join"))
	}
	if b.Values.Bool("issuer.create") && (values.Text("issuerRef.name") != "" || !values.Bool("issuer.create")) {
		faults = append(faults, errors.New("the members trust only the root CA that is in the backup: leave out --issuer and issuer.create"))
	}
	return faults
}

// restoredValues are those of the backup, without what belonged to the lost cluster or its version.
func restoredValues(ctx context.Context, c *Cluster, b *backup.Backup, given release.Values) (release.Values, []error) {
	nodes, err := c.topology(ctx)
	faults := []error{err}
	if upgrade.Older(c.version, b.Version) {
		faults = append(faults, fmt.Errorf("the backup is of version %s, and this program is the older %s: restore it with that version of causewayctl", b.Version, c.version))
	}
	region := b.Values.Text("cluster.region")
	if len(nodes.regions) > 0 && !slices.Contains(nodes.regions, region) && given.Text("cluster.region") == "" {
		faults = append(faults, fmt.Errorf("the nodes are in %s, but routing and residency rules would place this cluster in %[2]s, as the backup does: "+
			"check --context, or confirm that with --region %[2]s", strings.Join(nodes.regions, ", "), region))
	}
	values := release.Values{}.With(b.Values)
	if values.Text("issuerRef.name") != "" && values.Text("issuerRef.kind") == "" {
		values.Set("issuerRef.kind", certmanager.ClusterIssuerKind) // in a stored backup that lacks it, this was the default
	}
	values.Set("cluster.zone", nodes.zone())
	values.Set("store.members", list()) // learners of the lost store
	if b.Version != c.version {
		values.UnpinImages()
	}
	if addresses, _ := values.Get("gateway.expose.addresses").([]any); len(addresses) > 0 && given.Get("gateway.expose.addresses") == nil {
		c.say("warning: the gateways keep the addresses %v of the backup; if those do not lead here, set gateway.expose.addresses", addresses)
	}
	return values.With(given), faults
}

// checkEmpty refuses what an earlier installation has left, which the restore would mix with the backup.
// An interrupted restore of the same backup may have left its own objects.
func checkEmpty(ctx context.Context, c *Cluster, b *backup.Backup, begun builtinstore.Restore) error {
	const remedy = "check --context, or delete that with `causewayctl leave --force`"
	if begun.Accepted || !begun.Backup.IsZero() && !begun.Backup.Equal(b.Taken) {
		return fmt.Errorf("this cluster has what is left of an earlier restore, from the backup of %s: %s", begun.Backup.Format(time.RFC3339), remedy)
	}
	claim := &unstructured.Unstructured{}
	claim.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"))
	claim.SetName(builtinstore.Claim)
	leftovers := []*unstructured.Unstructured{claim}
	if begun.Backup.IsZero() {
		leftovers = append(leftovers, b.State...)
	}
	for _, o := range leftovers {
		found, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: o.GetName()}, o.DeepCopy())
		if err != nil {
			return err
		}
		if found {
			return fmt.Errorf("this cluster has the %s %s/%s of an earlier installation: %s", o.GetKind(), namespace, o.GetName(), remedy)
		}
	}
	return nil
}

// checkNoRestore refuses a plain init over an interrupted restore, which has left it the founder's keys.
func checkNoRestore(ctx context.Context, c *Cluster) error {
	begun, err := builtinstore.ReadRestore(ctx, c.kube, namespace)
	if err == nil && !begun.Backup.IsZero() && !begun.Accepted {
		err = errors.New("this cluster has the keys of a restored founder: run `causewayctl init --restore` again, or `causewayctl leave --force` first")
	}
	return err
}

// putBackup writes a plan's backup into the cluster, unless the chart is there already: it comes last.
func putBackup(ctx context.Context, c *Cluster, p *Plan) (err error) {
	if p.backup == nil || p.From != "" {
		return nil
	}
	stuck := c.await(ctx, func(ctx context.Context) ([]part, error) {
		if err = p.backup.Put(ctx, c.kube); meta.IsNoMatchError(err) {
			return nil, err // the API server does not list a new CRD yet
		}
		return nil, nil
	})
	if stuck != nil {
		return stuck
	}
	if err == nil {
		c.say("restored the keys and the objects of the backup")
	}
	return err
}

// withRestore makes the MeshFederation's part say what the operator waits for before it accepts the empty
// store. Its condition would advise to accept that by hand.
func withRestore(ctx context.Context, c *Cluster, p *Plan, federation part) part {
	if p.backup == nil || federation.waiting == "" {
		return federation
	}
	status, _ := builtinstore.ReadStatus(ctx, c.kube, namespace) // it only adds words
	switch {
	case status.Waiting != "":
		federation.waiting = status.Waiting
	case strings.HasPrefix(federation.waiting, api.ReasonRewound):
		federation.waiting = "the operator accepts the empty policy store, and the members write their data back"
	}
	return federation
}
