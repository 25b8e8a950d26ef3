package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/federation"
)

// InitOptions describe the first cluster of a new federation.
type InitOptions struct {
	Options
	// Federation is required.
	Federation string
	// Cluster is the cluster's name. Default: Context, the name of its kubeconfig context.
	Cluster, Context string
	// Jurisdiction is the legal area that residency rules refer to.
	Jurisdiction string
	// StorageClass is that of the built-in store. Default: the cluster's.
	StorageClass string
}

// PlanInit plans the installation of a federation's first cluster, which is its author and by
// default runs its policy store.
func PlanInit(ctx context.Context, c *Cluster, o InitOptions) (*Plan, error) {
	given, err := o.values()
	if err != nil {
		return nil, err
	}
	setGiven(given, map[string]string{
		"federation.name": o.Federation, "cluster.name": o.Cluster, "cluster.jurisdiction": o.Jurisdiction, "store.storageClass": o.StorageClass,
	})
	previous, err := c.installed(ctx)
	if err != nil {
		return nil, err
	}
	var values release.Values
	var faults []error
	if previous == nil {
		values, faults = founderValues(ctx, c, given, o.Context)
		faults = append(faults, c.checkSecretNames(ctx, values)...)
		faults = append(faults, checkNoRestore(ctx, c))
	} else if values, err = c.continued(previous, given); err != nil {
		return nil, refusal(err)
	}
	if previous != nil {
		faults = append(faults, checkLocation(ctx, c, previous.Values, values))
	}
	if values.Text("join.tokenSecretName") != "" {
		faults = append(faults, errors.New("this cluster joins a federation by a token: run `causewayctl join`, or `causewayctl leave` first"))
	}
	if values.Text("gateway.expose.type") == "Outbound" {
		faults = append(faults, errors.New("the first cluster cannot be Outbound, because the others dial it to join: choose another --expose, or begin with another cluster"))
	}
	if err := refusal(append(faults, c.check(ctx, values, o.DNS)...)...); err != nil {
		return nil, err
	}
	return c.plan(ctx, previous, values, o.DNS)
}

func founderValues(ctx context.Context, c *Cluster, given release.Values, kubeContext string) (release.Values, []error) {
	name, cluster := given.Text("federation.name"), cmp.Or(given.Text("cluster.name"), kubeContext)
	faults := []error{checkName("federation", name), checkName("cluster", cluster)}
	nodes, err := c.topology(ctx)
	region := given.Text("cluster.region")
	if err == nil && region == "" {
		region, err = nodes.region("REGION")
	}
	values := firstValues(given, nodes)
	values.Set("cluster.name", cluster)
	values.Set("cluster.region", region)
	values.Set("trustDomain", string(federation.ClusterTrustDomain(name, federation.ClusterName(cluster))))
	values.Set("authority.authors", list(cluster))
	values.Set("store.enabled", !ownStore(given))
	return values.With(given), append(faults, err)
}

func checkName(flag, name string) error {
	switch {
	case name == "":
		return fmt.Errorf("the %[1]s has no name: give --%[1]s", flag)
	case len(validation.IsDNS1123Label(name)) > 0:
		return fmt.Errorf("%.80[1]q cannot be the %[2]s's name: give --%[2]s with at most 63 lower-case letters, digits and '-'", name, flag)
	}
	return nil
}
