package policystore

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// RenewRetiring finds the values that this cluster has signed, and that readers would drop if its retiring
// keys were retired now. It tries to sign each again, and returns their keys: a later call finds none once that
// has worked. It leaves out those that it can never sign again, such as the policies of a former author.
func (s *Store) RenewRetiring(ctx context.Context) ([]string, error) {
	r := s.renewer
	member := r.keys.Member(r.cluster)
	ranges := [][2]string{{member, member + "\x00"}}
	for _, prefix := range append(r.keys.Owned(r.cluster), r.keys.All(schema.Rollouts), r.keys.All(schema.DrillRuns)) {
		ranges = append(ranges, [2]string{prefix, clientv3.GetPrefixRangeEnd(prefix)})
	}
	var out []string
	for _, span := range ranges {
		err := r.each(ctx, span[0], span[1], func(key string, value []byte) {
			if r.signer.RetiringOf(key, value) == r.cluster && !r.cannotSignAgain(ctx, key) {
				out = append(out, key)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// cannotSignAgain tries it, unless the value is a coordinator's.
func (r *renewer) cannotSignAgain(ctx context.Context, key string) bool {
	if r.keys.KindOf(key).Coordinated() {
		return false
	}
	err := r.writer.signAgain(ctx, key)
	return errors.Is(err, errEndorsed) || errors.Is(err, ErrForbidden) || errors.Is(err, ErrTooLarge)
}
