package trial

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// leaseSeconds is how long a trial still counts as running after its process has died.
const leaseSeconds = 10

// Config names the store and the federation.
type Config struct {
	Federation string
	// Endpoints are the store's client URLs, "https://host:port".
	Endpoints []string
	// TLS is the client's. Nil is plain TCP.
	TLS *tls.Config
	// RequestTimeout bounds each request. Default 5 s.
	RequestTimeout time.Duration
}

// Validate joins all faults.
func (c Config) Validate() error {
	errs := []error{etcdclient.ValidateEndpoints(c.Endpoints)}
	if !schema.ValidKeyPart(c.Federation) {
		errs = append(errs, fmt.Errorf("policystore: federation name %q can't be part of a key", c.Federation))
	}
	if c.RequestTimeout < 0 {
		errs = append(errs, errors.New("policystore: the request timeout can't be negative"))
	}
	return errors.Join(errs...)
}

// Trial is the reservation of a federation's keys.
type Trial struct {
	federation string
	keys       schema.Keys
	etcd       etcdclient.Config
	client     *clientv3.Client
	lease      clientv3.LeaseID
	stop       context.CancelFunc // ends the lease's renewal
}

// New checks every endpoint and reserves the federation's keys. An error says what to do. It
// wraps policystore.ErrUnreachable, ErrUntrusted or ErrForbidden, or says that the keys are in
// use. ctx bounds the call; each endpoint has Config.RequestTimeout.
func New(ctx context.Context, cfg Config) (*Trial, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	t := &Trial{federation: cfg.Federation, keys: schema.NewKeys(cfg.Federation), etcd: etcdclient.Config{
		Endpoints: cfg.Endpoints, TLS: cfg.TLS, RequestTimeout: cmp.Or(cfg.RequestTimeout, etcdclient.DefaultRequestTimeout),
		RetryMin: etcdclient.DefaultFirstRetry, RetryMax: etcdclient.DefaultLongestRetry,
	}}
	for _, e := range cfg.Endpoints {
		if err := t.checkEndpoint(ctx, e); err != nil {
			return nil, err
		}
	}
	renewal, stop := context.WithCancel(context.WithoutCancel(ctx))
	client, err := t.etcd.NewClient(renewal)
	if err != nil {
		stop()
		return nil, err
	}
	t.client, t.stop = client, stop
	if err := t.reserve(ctx, renewal); err != nil {
		stop()
		_ = client.Close()
		return nil, t.etcd.WithRemedy(err, t.keys.Prefix())
	}
	return t, nil
}

// checkEndpoint reads one key from one endpoint.
func (t *Trial) checkEndpoint(ctx context.Context, endpoint string) error {
	one := t.etcd
	one.Endpoints = []string{endpoint}
	ctx, cancel := one.WithTimeout(ctx)
	defer cancel()
	if err := etcdclient.Probe(ctx, endpoint, one.TLS); err != nil {
		return one.WithRemedy(err, t.keys.Prefix())
	}
	client, err := one.NewClient(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	_, err = client.Get(ctx, t.keys.Trial())
	return one.WithRemedy(err, t.keys.Prefix())
}

// reserve writes the two marks, on a lease that is renewed until renewal ends.
func (t *Trial) reserve(ctx, renewal context.Context) error {
	ctx, cancel := t.etcd.WithTimeout(ctx)
	defer cancel()
	if err := t.checkUnused(ctx); err != nil {
		return err
	}
	lease, err := t.client.Grant(ctx, leaseSeconds)
	if err != nil {
		return err
	}
	t.lease = lease.ID
	k := t.keys
	resp, err := t.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(k.TrialHeld()), "=", 0)).Then(
		clientv3.OpPut(k.TrialHeld(), "", clientv3.WithLease(t.lease)), clientv3.OpPut(k.Trial(), ""),
	).Commit()
	if err != nil {
		return err
	}
	if !resp.Succeeded {
		return fmt.Errorf("another try-out of federation %q runs on this policy store, or was killed within the last %d seconds: end it, or wait", t.federation, leaseSeconds)
	}
	alive, err := t.client.KeepAlive(renewal, t.lease)
	if err != nil {
		return err
	}
	go func() { // ends with renewal, or with the lease
		for range alive { //nolint:revive // the answers tell nothing
		}
	}()
	return t.clear(ctx)
}

// checkUnused fails if the federation has keys that no trial has written.
func (t *Trial) checkUnused(ctx context.Context) error {
	k := t.keys
	all, err := t.client.Get(ctx, k.Prefix(), clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	ours, err := t.client.Get(ctx, k.Trial(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	if all.Count > 0 && ours.Count == 0 {
		return fmt.Errorf("federation %q already exists in this policy store (%d keys under %s), and no try-out created it: use another etcd, or delete those keys if nobody needs them",
			t.federation, all.Count, k.Prefix())
	}
	return nil
}

// clear removes what an earlier trial has left, except the marks.
func (t *Trial) clear(ctx context.Context) error {
	k := t.keys
	_, err := t.client.Txn(ctx).Then(
		clientv3.OpDelete(k.Prefix(), clientv3.WithRange(k.Trial())),
		clientv3.OpDelete(k.TrialHeld()+"\x00", clientv3.WithRange(clientv3.GetPrefixRangeEnd(k.Prefix()))),
	).Commit()
	return err
}

// Close removes all keys of the federation and ends the reservation. Call it when no
// member runs any more. An error names the keys that may be left.
func (t *Trial) Close(ctx context.Context) error {
	defer func() {
		t.stop()
		_ = t.client.Close()
	}()
	ctx, cancel := t.etcd.WithTimeout(ctx)
	defer cancel()
	k := t.keys
	// A lease that ran out while the store was away may be another trial's by now.
	resp, err := t.client.Txn(ctx).
		If(clientv3.Compare(clientv3.LeaseValue(k.TrialHeld()), "=", t.lease)).
		Then(clientv3.OpDelete(k.Prefix(), clientv3.WithPrefix())).Commit()
	if err != nil {
		return fmt.Errorf("what the try-out wrote stays under %s until the next one, or until you delete it: %w", k.Prefix(), t.etcd.Classify(err))
	}
	if !resp.Succeeded {
		return fmt.Errorf("what the try-out wrote stays under %s until the next one, or until you delete it: its lease had expired", k.Prefix())
	}
	_, err = t.client.Revoke(ctx, t.lease)
	return t.etcd.Classify(err)
}
