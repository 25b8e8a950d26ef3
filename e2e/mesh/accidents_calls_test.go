package mesh_test

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/echo"
	"github.com/causeway-mesh/causeway/e2e/internal/accident"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
)

const (
	// callPause lies between two background calls of each cluster to each service.
	callPause = 2 * time.Second
	// callTimeout is longer than a gateway delays a caller that it cannot identify.
	callTimeout = 10 * time.Second
	// A restriction counts as seen after so many bursts of calls. Each burst passes all gateways of the calling cluster.
	bursts, burstSize = 2, 3 * mesh.Replicas
)

// historyPlayer plays one history in a namespace of its own, and calls its service from every cluster.
type historyPlayer struct {
	scene     *scene
	history   accident.History
	namespace string
	// number is the last byte of the address of the history's pod, in each cluster.
	number  int
	clients map[accident.Cluster]*mesh.Client
	record  accident.Record
	// ownerGot has the URLs of the requests to /busy that have reached the owner's pod.
	ownerGot sync.Map

	// One goroutine at a time uses the fields below.
	state accident.State
	// err is why the history could not go on.
	err error
}

func newHistoryPlayer(s *scene, h accident.History, namespace string, number int) *historyPlayer {
	p := &historyPlayer{scene: s, history: h, namespace: namespace, number: number, state: accident.Start(h.Workload), clients: map[accident.Cluster]*mesh.Client{}}
	for _, c := range accident.Clusters() {
		p.clients[c] = mesh.NewClient(p.cluster(c), namespace, accidentService)
	}
	return p
}

// start creates the namespaces, and starts the pods' servers and the background calls. They run until ctx ends.
func (p *historyPlayer) start(ctx context.Context, running *sync.WaitGroup) error {
	for i, c := range accident.Clusters() {
		if err := errors.Join(p.createNamespace(ctx, c), p.serve(ctx, running, c)); err != nil {
			return err
		}
		running.Go(func() { p.clients[c].Run(ctx) })
		running.Go(func() {
			for pause := time.Duration(p.number*73+i*667) * time.Millisecond % callPause; ; pause = callPause { // not all at once
				select {
				case <-ctx.Done():
					return
				case <-time.After(pause):
					p.call(ctx, c)
				}
			}
		})
	}
	return nil
}

func (p *historyPlayer) podAddr(c accident.Cluster) netip.Addr {
	return p.cluster(c).Site.Addr(101, byte(p.number))
}

// serve answers for the history's pod in a cluster. It names the namespace too, because a gateway may give the port of a
// deleted import to another one before a client has learned of that.
func (p *historyPlayer) serve(ctx context.Context, running *sync.WaitGroup, c accident.Cluster) error {
	listener, err := p.cluster(c).Site.Listen("tcp", netip.AddrPortFrom(p.podAddr(c), accidentPort).String())
	if err != nil {
		return err
	}
	answer := echo.Handler(string(c) + "/" + p.namespace)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c == accident.Owner && r.URL.Path == "/busy" {
			p.ownerGot.Store(r.URL.RequestURI(), true)
		}
		answer.ServeHTTP(w, r)
	})}
	running.Go(func() { server.Serve(listener) })
	running.Go(func() { <-ctx.Done(); server.Close() })
	return nil
}

// callOutcome is how a call has ended.
type callOutcome struct {
	// by is the cluster that has answered, or "" if the call has failed with err.
	by  accident.Cluster
	err error
	// unclear says that the failure was no refusal.
	unclear bool
}

func (p *historyPlayer) call(ctx context.Context, from accident.Cluster) callOutcome {
	return p.request(ctx, from, http.MethodGet, "/")
}

// request makes a call on a new connection, and has the record judge it.
func (p *historyPlayer) request(ctx context.Context, from accident.Cluster, method, path string) callOutcome {
	began := p.record.Now()
	answer, err := p.exchange(ctx, from, method, path)
	if err != nil {
		return callOutcome{err: err, unclear: errors.Is(err, os.ErrDeadlineExceeded) || ctx.Err() != nil}
	}
	by, ours := strings.CutSuffix(answer, "/"+p.namespace)
	if !ours {
		return callOutcome{err: fmt.Errorf("answered by %s", answer), unclear: true}
	}
	p.record.Served(accident.Route{From: from, To: accident.Cluster(by)}, began)
	return callOutcome{by: accident.Cluster(by)}
}

func (p *historyPlayer) exchange(ctx context.Context, from accident.Cluster, method, path string) (string, error) {
	conn, err := p.clients[from].Dial(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	conn.SetDeadline(time.Now().Add(callTimeout))
	if _, err := fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", method, path, accidentService); err != nil {
		return "", err
	}
	return load.ReadAnswer(bufio.NewReader(conn))
}

// mismatch makes n calls at once from each cluster that has the namespace. It returns the gravest way in which one of them
// differs from the model, or "".
func (p *historyPlayer) mismatch(ctx context.Context, n int) string {
	var (
		calling            sync.WaitGroup
		mu                 sync.Mutex
		unexpected, failed string
	)
	for _, from := range slices.Repeat(accident.Clusters(), n) {
		if !p.state.Namespaces.Has(from) {
			continue
		}
		calling.Go(func() {
			got := p.call(ctx, from)
			mu.Lock()
			defer mu.Unlock()
			switch expected := !got.unclear && p.state.Expects(from, got.by); {
			case expected:
			case got.by == "":
				failed = fmt.Sprintf("a call from %s fails: %v", from, got.err)
			default:
				rule := cmp.Or(p.state.Forbids(accident.Route{From: from, To: got.by}), "a deleted export serves")
				unexpected = fmt.Sprintf("%s: %s still answers %s", rule, got.by, from)
			}
		})
	}
	calling.Wait()
	return cmp.Or(unexpected, failed)
}

// callThroughAllGateways gives the record calls to judge at a time when the model expects no answers.
func (p *historyPlayer) callThroughAllGateways(ctx context.Context) {
	p.mismatch(ctx, mesh.Replicas)
}

// settle waits until calls show the state: allowed callers are served, and the others are refused. From then on its
// restrictions count. A new restriction, or thorough, takes bursts of calls. It ends early if the history has a violation.
func (p *historyPlayer) settle(ctx context.Context, thorough bool) error {
	sizes := []int{1}
	if p.record.Pending(p.state) {
		sizes = append(sizes, slices.Repeat([]int{burstSize}, bursts)...)
	} else if thorough {
		sizes = append(sizes, mesh.Replicas)
	}
	err := awaitTrouble(ctx, func() string {
		for _, n := range sizes {
			if trouble := p.mismatch(ctx, n); trouble != "" && len(p.record.Broken()) == 0 {
				return trouble
			}
		}
		return ""
	})
	if err == nil && len(p.record.Broken()) == 0 {
		p.record.Hold(p.state)
	}
	return err
}

// readAfterWrite fails reads in the owner's pod. A read that this pod has seen must not be answered by another copy.
func (p *historyPlayer) readAfterWrite(ctx context.Context) error {
	const from = accident.Owner
	reads, failedAtOwner := 0, 0
	return awaitTrouble(ctx, func() string {
		for range burstSize { // each gateway must have seen a write
			if got := p.request(ctx, from, http.MethodPost, "/"); got.by != accident.Owner {
				return fmt.Sprintf("a write is answered by %q: %v", got.by, got.err)
			}
		}
		reads++
		path := fmt.Sprintf("/busy?at=%s&read=%d", accident.Owner, reads)
		got := p.request(ctx, from, http.MethodGet, path)
		if _, seen := p.ownerGot.Load(path); seen {
			if failedAtOwner++; got.by != "" {
				p.record.Violate(accident.SecondCopy, accident.Route{From: from, To: got.by})
			}
		}
		if failedAtOwner < 2*mesh.Replicas {
			return fmt.Sprintf("only %d reads have reached the owner's pod", failedAtOwner)
		}
		return ""
	})
}
