package policystore

import (
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// Whoever may write to the store may fill it, under its own prefix, and must not fill our memory
// with that. Of each author we keep so many keys and bytes, many times what a cluster exports; what
// comes on top is refused, and what is held stays.
const (
	maxShareKeys  = 10_000
	maxShareBytes = 20 << 20
	// maxRefused bounds the refusals that are remembered one by one.
	maxRefused = maxShareKeys
)

// share is what somebody takes of our memory.
type share struct{ keys, bytes int }

// with is the share with one value instead of another; nil is none.
func (s share) with(now, was *item) share {
	if now != nil {
		s.keys, s.bytes = s.keys+1, s.bytes+len(now.value)
	}
	if was != nil {
		s.keys, s.bytes = s.keys-1, s.bytes-len(was.value)
	}
	return s
}

// exceeds says whether the share is too large, and larger than it was.
func (s share) exceeds(was share) bool {
	return s.keys > max(maxShareKeys, was.keys) || s.bytes > max(maxShareBytes, was.bytes)
}

// payerOf is on whose share a value goes. Coordinators write the records of others' policies.
func payerOf(at schema.Ref) string {
	if at.Kind.Coordinated() {
		return string(at.Kind) + "/"
	}
	return string(at.Cluster)
}

// census gathers what one read of everything finds, and bounds it.
type census struct {
	replica *replica
	items   []item
	listed  map[string]bool // all that is there, of what we hold or would
	fresh   map[string]share
	left    map[string]int // how many were left out, by payer
}

// add takes in one key, perhaps without its value.
func (c *census) add(kv *mvccpb.KeyValue) {
	i := trimmed(kv)
	at, err := c.replica.keys.Parse(i.key)
	if errors.Is(err, schema.ErrUnknownKey) {
		if i.key == c.replica.keys.Accepted() {
			c.items = append(c.items, i)
		}
		if c.replica.keys.KindOf(i.key) == schema.Credentials {
			c.listed[i.key] = true
		}
		return
	}
	if c.replica.ofRemoved(at) {
		return
	}
	held, has := c.replica.raw[i.key]
	if at.Kind != schema.Members && at.Kind != schema.Presence && (!has || held.revision != i.revision) { // of those a cluster has one
		payer := payerOf(at)
		now := c.fresh[payer].with(&i, nil)
		if now.exceeds(share{}) {
			c.left[payer]++
			if has {
				c.listed[i.key] = true // the last good one stays
			}
			return
		}
		c.fresh[payer] = now
	}
	c.listed[i.key] = true
	c.items = append(c.items, i)
}

// tooLong stands for all values that are too large to be read.
var tooLong = make([]byte, MaxValueBytes+1)

func trimmed(kv *mvccpb.KeyValue) item {
	i := itemOf(kv)
	if len(i.value) > MaxValueBytes {
		i.value = tooLong
	}
	return i
}
