package federation

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/exposure"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/membership"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// mode says whether this replica may write to the API server.
type mode int

const (
	asStandby mode = iota
	asLeader
)

// sources caches the last valid Secrets of one MeshFederation. A recreated MeshFederation starts with an empty cache.
type sources struct {
	of         types.UID
	identity   *credentials.Issuance
	store      *credentials.Store
	membership *membership.Driver
	delivery   *credentials.Delivery
}

func (c *Controller) sourcesOf(f *api.MeshFederation) *sources {
	if c.sources == nil || c.sources.of != f.UID {
		c.sources = &sources{
			of:       f.UID,
			identity: credentials.NewIssuance(c.client, c.reader, c.namespace),
			store:    credentials.NewStore(c.reader, c.namespace),
			delivery: credentials.NewDelivery(c.client, c.reader, c.namespace),
			membership: membership.New(membership.Deps{
				Client: c.client, Reader: c.reader, Namespace: c.namespace, View: c.engine.View, Now: c.now, Dialer: c.dialer,
			}),
		}
	}
	return c.sources
}

// configuration is the engine's settings, with the values and conditions that the status reports about them.
type configuration struct {
	settings engine.Settings
	refused  error // why the engine has rejected the settings, or nil

	membership membership.Membership
	store      *credentials.Access
	addresses  exposure.Addresses

	identityReady, storeReady finding.Finding
}

// configure builds the settings, for leader and standby alike, and hands them to the engine. The order matters:
// joining needs the identity, and a cluster that awaits its admission gets no access to the store.
func (c *Controller) configure(ctx context.Context, f *api.MeshFederation, as mode) (out configuration, err error) {
	var system corev1.Namespace // its UID tells clusters apart that share a name
	if err := c.client.Get(ctx, types.NamespacedName{Name: "kube-system"}, &system); err != nil {
		return out, err
	}
	s, from := settings.FromSpec(f, string(system.UID)), c.sourcesOf(f)
	identityOf, membershipOf := from.identity.Observe, from.membership.Observe
	if as == asLeader {
		identityOf, membershipOf = from.identity.Reconcile, from.membership.Reconcile
	}

	var id credentials.Identity
	if id, out.identityReady, err = identityOf(ctx, f, &s); err != nil {
		return out, err
	}
	id.Apply(&s)

	if out.membership, err = membershipOf(ctx, f, &s); err != nil {
		return out, err
	}
	out.membership.Apply(&s)

	if out.store, out.storeReady, err = from.store.Observe(ctx, f, s.StoreEndpoints, out.membership.AwaitsAdmission()); err != nil {
		return out, err
	}
	out.store.Apply(&s)

	if s.Recovery, err = c.recovery(ctx, as); err != nil {
		return out, err
	}

	if out.addresses, err = c.gateways.Observe(ctx, s.GatewayAddresses); err != nil {
		return out, err
	}
	out.addresses.Apply(&s)

	if as == asLeader && s.StoreServerName != "" { // the leader reports when this certificate expires
		s.StoreMemberCert, err = from.store.MemberCertificate(ctx)
	}
	if err := errors.Join(err, rotation.Apply(ctx, c.reader, c.namespace, f, &s)); err != nil {
		return out, err
	}
	out.settings, out.refused = s, c.engine.Configure(s)
	return out, nil
}

// recovery reads what the cluster knows of recoveries. The leader first adds one that has replaced the cluster's store.
func (c *Controller) recovery(ctx context.Context, as mode) (reconcile.Recovery, error) {
	record, err := builtinstore.ReadRecovery(ctx, c.reader, c.namespace)
	if v := c.engine.View(); err == nil && as == asLeader && v.Store.Withheld == api.ReasonRecovered && v.LatestRecovery.Follows(record.Heard) {
		record.Heard, err = v.LatestRecovery, builtinstore.WriteHeard(ctx, c.client, c.namespace, v.LatestRecovery)
	}
	return record.ForEngine(), err
}
