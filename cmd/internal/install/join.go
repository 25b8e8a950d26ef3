package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// rollbackTimeout bounds the removal of an installation that was not admitted.
const rollbackTimeout = 2 * time.Minute

// tokenSecretPrefix begins the names of the Secrets in which join stores a token.
const tokenSecretPrefix = "causeway-join-" //nolint:gosec // a name

// PlanJoin plans the installation of a cluster that a token invites. If the cluster has been
// admitted already, the token only has to name it.
func PlanJoin(ctx context.Context, c *Cluster, token jointoken.Token, o Options) (*Plan, error) {
	given, err := o.values()
	if err != nil {
		return nil, err
	}
	previous, err := c.installed(ctx)
	if err != nil {
		return nil, err
	}
	f, err := c.federation(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := c.topology(ctx)
	if err != nil {
		return nil, err
	}
	faults := contradictions(token, given)
	admitted := f != nil && meta.IsStatusConditionTrue(f.Status.Conditions, api.ConditionJoined)
	if !admitted {
		faults = append(faults, checkRegion(token, nodes, given.Text("cluster.region")))
		// A new name for a new token changes the MeshFederation, so that the answer to an earlier one is known as such.
		given.Set("join.tokenSecretName", tokenSecretPrefix+token.ID)
	}
	setGiven(given, fixedBy(token))
	values := firstValues(given, nodes).With(given)
	if previous == nil {
		faults = append(faults, c.checkSecretNames(ctx, values)...)
	} else if values, err = continuedJoin(c, previous, given); err != nil {
		return nil, refusal(err)
	}
	// An earlier run may have redeemed this token in time: then the inviter decides.
	tried := previous != nil && previous.Values.Text("join.tokenSecretName") == values.Text("join.tokenSecretName")
	if !tried && token.Expired(time.Now()) {
		faults = append(faults, fmt.Errorf("the token expired at %s: %s", token.Expires.UTC().Format(time.RFC3339), newToken(token)))
	}
	faults = append(faults, checkStore(token, values))
	if err := refusal(append(faults, c.check(ctx, values, o.DNS)...)...); err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, previous, values, o.DNS)
	if err != nil || admitted {
		return p, err
	}
	if p.keep, err = reasonToKeep(ctx, c, previous, f); err != nil {
		return nil, err
	}
	p.token, err = tokenSecret(values.Text("join.tokenSecretName"), token)
	return p, err
}

// reasonToKeep names what a removal would destroy that no unfinished join has made; "" if nothing.
func reasonToKeep(ctx context.Context, c *Cluster, previous *release.Release, f *api.MeshFederation) (string, error) {
	if f != nil && mayBeRegistered(f) {
		return "this cluster has been a member before", nil
	}
	if previous != nil && previous.OwnedByFlux() {
		return "Flux owns it", nil
	}
	if previous != nil && !strings.HasPrefix(previous.Values.Text("join.tokenSecretName"), tokenSecretPrefix) {
		return "`causewayctl join` has not made it", nil
	}
	if found, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: builtinstore.Claim}, &corev1.PersistentVolumeClaim{}); found || err != nil {
		return "the namespace has the volume of a policy store", err
	}
	if previous != nil {
		return "", nil
	}
	if found, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: rootSecret}, &corev1.Secret{}); found || err != nil {
		return "the namespace has the root CA of an earlier installation", err
	}
	return "", nil
}

func continuedJoin(c *Cluster, previous *release.Release, given release.Values) (release.Values, error) {
	if previous.Values.Text("join.tokenSecretName") == "" {
		return nil, fmt.Errorf("this cluster is already %s of federation %s: check --context, or run `causewayctl leave` first",
			previous.Values.Text("cluster.name"), previous.Values.Text("federation.name"))
	}
	return c.continued(previous, given)
}

// fixedBy returns the values that only the inviter chooses, by path.
func fixedBy(token jointoken.Token) map[string]string {
	return map[string]string{
		"federation.name": token.Federation, "cluster.name": string(token.Cluster), "trustDomain": string(token.TrustDomain()),
		"cluster.region": string(token.Region), "cluster.jurisdiction": string(token.Jurisdiction),
	}
}

func contradictions(token jointoken.Token, given release.Values) (faults []error) {
	for path, fixed := range fixedBy(token) {
		if text := given.Text(path); text != "" && text != fixed {
			faults = append(faults, fmt.Errorf("%s is given as %q, but the token fixes it as %q: leave it out, or create another token", path, text, fixed))
		}
	}
	slices.SortFunc(faults, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return faults
}

// checkRegion holds the token's region against the nodes. Where they name none or several, the
// user must have confirmed it.
func checkRegion(token jointoken.Token, nodes topology, confirmed string) error {
	region := string(token.Region)
	if len(nodes.regions) > 0 && !slices.Contains(nodes.regions, region) {
		return fmt.Errorf("the token is for region %s, but the nodes are in %s: check --context, or run `causewayctl token create --cluster %s --region %s` in %s",
			region, strings.Join(nodes.regions, ", "), token.Cluster, nodes.regions[0], token.Inviter.Cluster)
	}
	if confirmed != "" {
		return nil
	}
	_, err := nodes.region(region)
	return err
}

func checkStore(token jointoken.Token, values release.Values) error {
	switch own := ownStore(values); {
	case token.ExternalStore && !own:
		return fmt.Errorf("federation %s uses an etcd of its own: give its URLs with --store-endpoints", token.Federation)
	case !token.ExternalStore && own:
		return fmt.Errorf("federation %s uses the built-in policy store: leave out --store-endpoints", token.Federation)
	}
	return nil
}

func newToken(token jointoken.Token) string {
	return fmt.Sprintf("create a new one in %s with `causewayctl token create --cluster %s --region %s`", token.Inviter.Cluster, token.Cluster, token.Region)
}

func tokenSecret(name string, token jointoken.Token) (*corev1apply.SecretApplyConfiguration, error) {
	text, err := token.Encode()
	if err != nil {
		return nil, err
	}
	return corev1apply.Secret(name, namespace).
		WithLabels(map[string]string{api.LabelManagedBy: api.ManagedBy}).
		WithData(map[string][]byte{api.JoinTokenKey: []byte(text)}), nil
}

// awaitAdmission waits until the operator has redeemed the token. If the inviter refuses, or is
// still unreachable when the time is up, it removes the installation, unless keep gives a reason.
func awaitAdmission(ctx context.Context, c *Cluster, keep string) error {
	var joined metav1.Condition
	err := c.await(ctx, func(ctx context.Context) ([]part, error) {
		parts, f, err := c.look(ctx)
		if err != nil {
			return nil, err
		}
		joined = condition(f, api.ConditionJoined)
		if joined.Status == metav1.ConditionTrue || api.JoinRefused(joined.Reason) {
			return nil, nil
		}
		return append(parts, part{name: "admission", waiting: joined.Reason + ": " + joined.Message}), nil
	})
	switch {
	case joined.Status == metav1.ConditionTrue:
		c.say("admitted: %s", joined.Message)
		return nil
	case api.JoinRefused(joined.Reason):
		err = fmt.Errorf("the token was refused (%s): %s", joined.Reason, joined.Message)
	case joined.Reason == api.ReasonInviterUnreachable && errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("the inviter was not reached in time: %s\nPods of this cluster must reach the inviter's gateways. Then join again, with a new token if this one has expired", joined.Message)
	default:
		return err
	}
	if keep != "" {
		return fmt.Errorf("%w\nThe installation is kept, because %s: join with another token, or remove it with `causewayctl leave`", err, keep)
	}
	c.say("not admitted; removing what was installed")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	if failed := removeInstallation(ctx, c, LeaveOptions{}, false); failed != nil {
		return fmt.Errorf("%w\nRun `causewayctl leave` to remove the rest of the installation: %w", err, failed)
	}
	return err
}
