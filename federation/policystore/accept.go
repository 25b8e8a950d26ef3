package policystore

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// Acceptance is an administrator's decision to follow a store that was restored or replaced.
type Acceptance struct {
	StoreID uint64
	// Revision is the store's when it was accepted.
	Revision uint64
}

// Accept writes a person's acceptance of the store as it is now; every client of the
// federation that refuses it as rewound then takes over what it holds, in one step, once all
// members have brought back their own.
// `causewayctl store accept` calls it. It needs write access to <prefix>accepted and has
// Config.RequestTimeout; an error says what to do. Config.Known is not looked at. dial is as Deps.Dial.
func Accept(ctx context.Context, cfg Config, dial func(ctx context.Context, address string) (net.Conn, error)) (Acceptance, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return Acceptance{}, err
	}
	etcd, keys := cfg.etcd(), schema.NewKeys(cfg.Federation)
	etcd.Dial = dial
	ctx, cancel := etcd.WithTimeout(ctx)
	defer cancel()
	client, err := etcd.NewClient(ctx)
	if err != nil {
		return Acceptance{}, err
	}
	defer func() { _ = client.Close() }()
	a, err := accept(ctx, client, keys, nil)
	return a, etcd.WithRemedy(err, keys.Prefix())
}

func accept(ctx context.Context, client *clientv3.Client, keys schema.Keys, seed *schema.Seed) (Acceptance, error) {
	got, err := observe(ctx, client, keys, "")
	if err != nil {
		return Acceptance{}, err
	}
	earlier := got.accepted.History(nil)
	v := schema.Acceptance{StoreID: strconv.FormatUint(got.id, 10), Revision: got.revision, Nonce: strings.ToLower(rand.Text()), Earlier: earlier, Seed: seed}
	value, err := schema.EncodeAcceptance(v, got.acceptedRaw)
	if err != nil {
		return Acceptance{}, err
	}
	key := keys.Accepted()
	resp, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", got.acceptedMod)).Then(clientv3.OpPut(key, string(value))).Commit()
	switch {
	case err != nil:
		return Acceptance{}, err
	case resp.Header.ClusterId != got.id || !resp.Succeeded:
		return Acceptance{}, errors.New("the store changed while it was being accepted; check it again, then repeat the command")
	}
	return Acceptance{StoreID: got.id, Revision: got.revision}, nil
}
