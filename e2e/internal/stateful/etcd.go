package stateful

import (
	"context"
	"errors"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

type etcd struct{ *clientv3.Client }

func openEtcd(dial Dial) (Client, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{LocalHost("etcd") + ":2379"}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}})
	return etcd{c}, err
}

func (e etcd) Prepare(ctx context.Context) error {
	_, err := e.Stored(ctx)
	return err
}

func (e etcd) Write(ctx context.Context, id int) error {
	_, err := e.Put(ctx, "orders/"+strconv.Itoa(id), strconv.Itoa(id))
	return err
}

func (e etcd) Stored(ctx context.Context) ([]int, error) {
	all, err := e.Get(ctx, "orders/", clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	ids := make([]int, len(all.Kvs))
	for i, kv := range all.Kvs {
		if ids[i], err = strconv.Atoi(string(kv.Value)); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

func (e etcd) Leader(ctx context.Context) (Leader, error) {
	members, err := e.MemberList(ctx)
	if err != nil {
		return Leader{}, err
	}
	status, err := e.Status(ctx, e.Endpoints()[0])
	if err != nil {
		return Leader{}, err
	}
	for _, m := range members.Members {
		if m.ID == status.Leader {
			return Leader{m.Name, status.RaftTerm}, nil
		}
	}
	return Leader{}, errors.New("etcd has no leader")
}

// MoveLeader asks the leader to hand over.
func (e etcd) MoveLeader(ctx context.Context, from, to string) error {
	members, err := e.MemberList(ctx)
	if err != nil {
		return err
	}
	conn, err := e.Dial(Host("etcd", from) + ":2379")
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	for _, m := range members.Members {
		if m.Name == to {
			_, err = clientv3.NewMaintenanceFromMaintenanceClient(clientv3.RetryMaintenanceClient(e.Client, conn), e.Client).MoveLeader(ctx, m.ID)
		}
	}
	return err
}
