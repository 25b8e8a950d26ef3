package upstream

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

func TestNoLocalEndpointGetsAReservedDescriptor(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	s := &Search{Connector: New(Config{ConnectBudget: time.Minute, EndpointTimeout: time.Minute}, Deps{Room: &admission.Room{}}),
		Table: &table.Table{Served: map[federation.ServicePort]table.Served{{}: {Endpoints: []string{l.Addr().String()}}}}}
	s.Connector.deps.Table = func() *table.Table { return s.Table }
	dial := func() error {
		c, err := s.dialEndpoint(t.Context())
		if err == nil {
			_ = c.Close()
		}
		return err
	}
	if err := dial(); err != nil {
		t.Fatal(err)
	}
	var old syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &old); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(os.DevNull) // the next descriptor's number
	if err != nil {
		t.Fatal(err)
	}
	short := old
	short.Cur = uint64(f.Fd()) + admission.Reserve/2
	_ = f.Close()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &short); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &old) }()
	if err := dial(); !errors.Is(err, ErrNoCapacity) {
		t.Errorf("with few descriptors left: %v, want %v", err, ErrNoCapacity)
	}
}
