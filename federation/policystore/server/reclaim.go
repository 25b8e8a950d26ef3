package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

const (
	reclaimEvery   = 2 * time.Second
	reclaimTimeout = time.Minute
	// maxDefragBytes bounds the data that a member rewrites unasked. It serves nothing meanwhile, and a disk that writes
	// 16 MiB/s still ends within a fifth of federation.MinActiveLease.
	maxDefragBytes = 16 << 20
)

var errTooLargeToDefragment = errors.New("its data is too large to be rewritten without a pause in which an active cluster's lease could lapse: run `causewayctl store reclaim`")

// reclaimer keeps a member of the built-in store from filling up with history.
type reclaimer struct {
	etcd  *etcdserver.EtcdServer
	quota int64
	log   *slog.Logger
	// floor is the least space that was in use since the last compaction.
	floor int64
}

func (r *reclaimer) run(ctx context.Context) {
	for logged, tick := "", time.Tick(reclaimEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		switch err := r.reclaim(ctx); {
		case err == nil:
			logged = ""
		case err.Error() != logged && ctx.Err() == nil:
			logged = err.Error()
			r.log.Warn("the policy store cannot reclaim its space", "error", err)
		}
	}
}

// reclaim drops the history when that has taken half of the free space. New writes then reuse its pages, and no request waits.
// Only a store that has filled all the same needs a smaller file, because the quota counts the file.
func (r *reclaimer) reclaim(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	defer cancel()
	alarms := slices.DeleteFunc(r.etcd.Alarms(), func(a *pb.AlarmMember) bool { return a.Alarm != pb.AlarmType_NOSPACE })
	used := r.etcd.Backend().SizeInUse()
	if r.floor = min(r.floor, used); len(alarms) == 0 && used < (r.floor+r.quota)/2 {
		return nil
	}
	revision := r.etcd.KV().Rev()
	_, err := r.etcd.Compact(ctx, &pb.CompactionRequest{Revision: revision, Physical: true})
	if err != nil && !errors.Is(err, mvcc.ErrCompacted) {
		return fmt.Errorf("compacting the history: %w", err)
	}
	if r.floor = r.etcd.Backend().SizeInUse(); err == nil {
		r.log.Info("the policy store has dropped its history to free space", "revision", revision, "usedBytes", used, "quotaBytes", r.quota)
	}
	if len(alarms) == 0 {
		return nil
	}
	return r.disarm(ctx, alarms)
}

// disarm ends the alarms once this member has space. Another member that is still full raises its own again.
func (r *reclaimer) disarm(ctx context.Context, alarms []*pb.AlarmMember) error {
	if r.etcd.Backend().Size() > r.quota/2 {
		if r.floor > min(maxDefragBytes, r.quota/2) {
			return errTooLargeToDefragment
		}
		if err := r.etcd.Defragment(); err != nil {
			return fmt.Errorf("defragmenting: %w", err)
		}
	}
	for _, a := range alarms {
		if _, err := r.etcd.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: a.MemberID, Alarm: a.Alarm}); err != nil {
			return fmt.Errorf("disarming the alarm NOSPACE: %w", err)
		}
	}
	r.log.Info("the policy store was full, and takes writes again")
	return nil
}
