package stateful

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const stream = "orders"

type jetStream struct {
	jetstream.JetStream
	elections atomic.Uint64 // that the servers have announced
}

// Dial implements nats.CustomDialer.
func (d Dial) Dial(_, address string) (net.Conn, error) { return d(context.Background(), address) }

func openNATS(dial Dial) (Client, error) {
	conn, err := nats.Connect(LocalHost("nats")+":4222", nats.SetCustomDialer(dial), nats.SkipHostLookup(), nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1))
	if err != nil {
		return nil, err
	}
	j := &jetStream{}
	if j.JetStream, err = jetstream.New(conn); err == nil {
		_, err = conn.Subscribe("$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED."+stream, func(*nats.Msg) { j.elections.Add(1) })
	}
	return j, err
}

func (j *jetStream) Prepare(ctx context.Context) error {
	_, err := j.CreateStream(ctx, jetstream.StreamConfig{Name: stream, Subjects: []string{stream + ".*"}, Replicas: len(Clusters())})
	return err
}

func (j *jetStream) Write(ctx context.Context, id int) error {
	_, err := j.Publish(ctx, stream+"."+strconv.Itoa(id), []byte("paid"))
	return err
}

func (j *jetStream) Stored(ctx context.Context) (ids []int, err error) {
	s, err := j.Stream(ctx, stream)
	if err != nil {
		return nil, err
	}
	info, err := s.Info(ctx, jetstream.WithSubjectFilter(stream+".*"))
	if err != nil {
		return nil, err
	}
	for subject := range info.State.Subjects {
		id, err := strconv.Atoi(strings.TrimPrefix(subject, stream+"."))
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (j *jetStream) Leader(ctx context.Context) (Leader, error) {
	s, err := j.Stream(ctx, stream)
	if err != nil {
		return Leader{}, err
	}
	if c := s.CachedInfo().Cluster; c != nil && c.Leader != "" {
		return Leader{c.Leader, j.elections.Load()}, nil
	}
	return Leader{}, errors.New("the stream has no leader")
}

// MoveLeader asks the leader to step down. NATS 2.9 picks the successor itself.
func (j *jetStream) MoveLeader(ctx context.Context, _, _ string) error {
	_, err := j.Conn().RequestWithContext(ctx, "$JS.API.STREAM.LEADER.STEPDOWN."+stream, nil)
	return err
}

func (j *jetStream) Close() error {
	j.Conn().Close()
	return nil
}
