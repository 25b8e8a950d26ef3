package builtinstore

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

// VoterNames are the clusters of the Voters.
func (s Status) VoterNames() []federation.ClusterName {
	var names []federation.ClusterName
	for _, m := range s.Voters() {
		names = append(names, m.Cluster)
	}
	return names
}

// ProbeVoters reports for each voting member whether it answers. It needs no quorum, and does not wait for
// a round. To keep the load on the store small, a cluster without a vote probes only while the store does
// not answer it; otherwise, and with a store of the user's, the result is empty.
func (s *Store) ProbeVoters(ctx context.Context) (map[federation.ClusterName]bool, error) {
	up, err := s.probeVoters(ctx)
	s.probed.Store(new(maps.Clone(up))) // also without a result: an old one would keep the budget for good
	return up, err
}

func (s *Store) probeVoters(ctx context.Context) (map[federation.ClusterName]bool, error) {
	view := s.engine.View()
	status, err := ReadStatus(ctx, s.reader, s.namespace)
	if err != nil {
		return nil, err
	}
	own, hosts := status.Member(view.Self)
	if len(status.Members) == 0 || view.NameConflict != "" || view.Store.Connected && (!hosts || own.Learner) {
		return nil, nil
	}
	cfg, err := ReadConfig(ctx, s.reader, s.namespace)
	if err != nil {
		return nil, err
	}
	pair, err := s.keyPair(ctx, SecretClient)
	if err != nil || !status.Describes(pair.ca) {
		return nil, err
	}
	trust, err := pair.tls(status.ServerName)
	if err != nil {
		return nil, fmt.Errorf("secret %s/%s: %w", s.namespace, SecretClient, err)
	}
	var (
		mu  sync.Mutex
		all sync.WaitGroup
		up  = map[federation.ClusterName]bool{}
	)
	for _, m := range status.Voters() {
		endpoints := m.Gateways
		if m.Cluster == view.Self && cfg.Endpoint != "" {
			endpoints = []string{cfg.Endpoint}
		}
		all.Go(func() {
			err := admin.Ping(ctx, admin.Config{Endpoints: endpoints, TLS: trust, Dial: s.dial})
			mu.Lock()
			defer mu.Unlock()
			up[m.Cluster] = err == nil
		})
	}
	all.Wait()
	return up, nil
}
