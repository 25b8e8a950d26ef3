package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
)

// Config says which store, and as whom.
type Config struct {
	// Endpoints are the members' client URLs, "https://host:port" (or "host:port").
	Endpoints []string
	// TLS holds the store's CA and root's client certificate. Nil is plain TCP, for tests.
	TLS *tls.Config
	// RequestTimeout bounds each request. Default 5 s.
	RequestTimeout time.Duration
	// Say tells a person each step that was taken. Default: nobody.
	Say func(format string, args ...any)
	// Dial connects to an endpoint's "host:port". Default: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

func (c *Config) fill() {
	if c.RequestTimeout == 0 {
		c.RequestTimeout = 5 * time.Second
	}
	if c.Say == nil {
		c.Say = func(string, ...any) {}
	}
	scheme := "http://"
	if c.TLS != nil {
		scheme = "https://"
	}
	endpoints := make([]string, len(c.Endpoints))
	for i, e := range c.Endpoints {
		endpoints[i] = e
		if !strings.Contains(e, "://") {
			endpoints[i] = scheme + e
		}
	}
	c.Endpoints = endpoints
}

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if len(c.Endpoints) == 0 {
		errs = append(errs, errors.New("no endpoint of the policy store given"))
	}
	for _, e := range c.Endpoints {
		u, err := url.Parse(e)
		switch {
		case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
			errs = append(errs, fmt.Errorf("endpoint %q: want https://host:port", e))
		case u.Scheme == "http" && c.TLS != nil:
			errs = append(errs, fmt.Errorf("endpoint %q: users are known by their certificates, so it must be https", e))
		}
	}
	if c.RequestTimeout < 0 {
		errs = append(errs, errors.New("the request timeout can't be negative"))
	}
	return errors.Join(errs...)
}

// Admin is a connection to a store, with the rights of its certificate.
type Admin struct {
	cfg    Config
	client *clientv3.Client
	// anonymous are endpoints that let clients in without a certificate.
	anonymous []string
}

// Open knocks at every endpoint; one that answers is enough. An error says of each what
// is wrong with it: no answer, or no trust. The caller closes what it got.
func Open(ctx context.Context, cfg Config) (*Admin, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	a := &Admin{cfg: cfg}
	var faults []error
	for _, e := range cfg.Endpoints {
		asked, err := a.knock(ctx, e)
		if err != nil {
			faults = append(faults, err)
		} else if !asked {
			a.anonymous = append(a.anonymous, e)
		}
	}
	if len(faults) == len(cfg.Endpoints) {
		return nil, fmt.Errorf("no endpoint of the policy store can be used:\n%w", errors.Join(faults...))
	}
	for _, f := range faults {
		cfg.Say("warning: %v", f)
	}
	var err error
	a.client, err = clientv3.New(a.clientConfig(ctx, cfg.Endpoints...))
	if err != nil {
		return nil, fmt.Errorf("policy store client: %w", err)
	}
	return a, nil
}

// Connect is Open without its checks of the endpoints, which take a second each: for an operator at the
// built-in store, whose members always ask for a certificate.
func Connect(ctx context.Context, cfg Config) (*Admin, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	a := &Admin{cfg: cfg}
	var err error
	if a.client, err = clientv3.New(a.clientConfig(ctx, cfg.Endpoints...)); err != nil {
		return nil, fmt.Errorf("policy store client: %w", err)
	}
	return a, nil
}

func (a *Admin) clientConfig(ctx context.Context, endpoints ...string) clientv3.Config {
	return clientv3.Config{
		Context: ctx, Endpoints: endpoints, TLS: a.cfg.TLS,
		DialTimeout: a.cfg.RequestTimeout, Logger: zap.NewNop(), DialOptions: etcdclient.DialOptions(a.cfg.TLS, a.cfg.Dial),
	}
}

// Close ends the connection.
func (a *Admin) Close() error { return a.client.Close() }

// user is the common name of our certificate; "" without one.
func (a *Admin) user() string {
	if a.cfg.TLS == nil || len(a.cfg.TLS.Certificates) == 0 {
		return ""
	}
	leaf := a.cfg.TLS.Certificates[0].Leaf
	if leaf == nil {
		var err error
		if leaf, err = x509.ParseCertificate(a.cfg.TLS.Certificates[0].Certificate[0]); err != nil {
			return ""
		}
	}
	return leaf.Subject.CommonName
}

// knock connects once, because gRPC would try until the deadline and then say only that.
// asked tells whether the other side wanted our certificate.
func (a *Admin) knock(ctx context.Context, endpoint string) (asked bool, err error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.RequestTimeout)
	defer cancel()
	raw, err := a.dial(ctx, u.Host)
	if err != nil {
		return false, fmt.Errorf("%s does not answer: check that the member runs and that the address is right: %w", endpoint, err)
	}
	defer func() { _ = raw.Close() }()
	if a.cfg.TLS == nil {
		return false, nil
	}
	return handshake(ctx, raw, u.Hostname(), a.cfg.TLS, endpoint)
}

func (a *Admin) dial(ctx context.Context, address string) (net.Conn, error) {
	if a.cfg.Dial != nil {
		return a.cfg.Dial(ctx, address)
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", address)
}

func handshake(ctx context.Context, raw net.Conn, host string, trust *tls.Config, endpoint string) (asked bool, err error) {
	trust = trust.Clone()
	trust.NextProtos = []string{"h2"}
	if trust.ServerName == "" {
		trust.ServerName = host
	}
	ours := trust.Certificates
	trust.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		asked = true
		if len(ours) == 0 {
			return &tls.Certificate{}, nil
		}
		return &ours[0], nil
	}
	conn := tls.Client(raw, trust)
	if err := conn.HandshakeContext(ctx); err != nil {
		return asked, fmt.Errorf("%s failed TLS verification: check that the store's CA has signed its certificate and that the certificate names this address: %w", endpoint, err)
	}
	// A server of TLS 1.3 judges our certificate after the handshake: its refusal is the
	// first thing to be read. Silence is none.
	if err := conn.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return asked, err
	}
	var timeout net.Error
	if _, err := conn.Read(make([]byte, 1)); err != nil && (!errors.As(err, &timeout) || !timeout.Timeout()) {
		return asked, fmt.Errorf("%s refuses our certificate: give one that the store's CA has signed and that has not expired: %w", endpoint, err)
	}
	return asked, nil
}

// within gives a request its deadline.
func (a *Admin) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, a.cfg.RequestTimeout)
}

// The errors that callers tell apart.
var (
	// ErrForbidden: the store knows us and says no.
	ErrForbidden = errors.New("the policy store denied the request")
	// ErrNoQuorum: members answer, but not enough of them to decide anything.
	ErrNoQuorum = errors.New("the policy store has no quorum, or does not answer in time")
)

// told adds to what etcd says what a person can do about it.
func (a *Admin) told(err error) error {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, ErrForbidden) || errors.Is(err, ErrNoQuorum) {
		return err
	}
	switch code := codeOf(err); code {
	case codes.PermissionDenied, codes.Unauthenticated:
		return fmt.Errorf("%w to user %q: give root's client certificate with --cert and --key: %w", ErrForbidden, a.user(), err)
	case codes.Unavailable, codes.DeadlineExceeded:
		return fmt.Errorf("%w: see `causewayctl store status` and start the members that are down: %w", ErrNoQuorum, err)
	}
	switch {
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: it knows no user by our certificate: give root's client certificate with --cert and --key: %w", ErrForbidden, err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: see `causewayctl store status` and start the members that are down: %w", ErrNoQuorum, err)
	}
	return err
}

func codeOf(err error) codes.Code {
	var ee rpctypes.EtcdError
	if errors.As(err, &ee) {
		return ee.Code()
	}
	return status.Code(err)
}

// keysPage is how many keys one request of a count brings.
const keysPage = 1000

// Status asks every member. An error means that nothing could be learned; a store without
// a quorum is no error but a finding.
func (a *Admin) Status(ctx context.Context) (Status, error) {
	list, err := a.memberList(ctx)
	if err != nil {
		return Status{}, fmt.Errorf("asking for the members: %w", a.told(err))
	}
	s := Status{StoreID: list.Header.ClusterId, Members: a.members(ctx, list.Members), Alarms: []Alarm{}, Keys: []KeyCount{}}
	if err := a.head(ctx, &s); err != nil {
		s.QuorumFault = a.told(err).Error()
		if errors.Is(a.told(err), ErrForbidden) {
			return s, a.told(err)
		}
	}
	if s.Quorum {
		if err := a.decided(ctx, &s); err != nil {
			return s, a.told(err)
		}
	}
	// What a member has by itself may be old, and is better than nothing.
	if s.Keys, err = a.count(ctx, !s.Quorum); err == nil && s.Auth {
		s.Coordinators, err = a.fewCoordinators(ctx, s.Keys)
	}
	return s, a.told(err)
}

// fewCoordinators looks for federations whose rollouts and drills stand still when one cluster is
// lost.
func (a *Admin) fewCoordinators(ctx context.Context, keys []KeyCount) (map[string]int, error) {
	members := map[string][]string{}
	for _, k := range keys {
		if k.Kind == "members" {
			members[k.Federation] = append(members[k.Federation], k.Cluster)
		}
	}
	out := map[string]int{}
	for name, clusters := range members {
		found := 0
		for _, cluster := range clusters {
			has, err := a.rolesOf(ctx, cluster)
			if errors.Is(a.told(err), ErrForbidden) {
				return nil, nil
			}
			if err != nil {
				return nil, err
			}
			if slices.Contains(has, coordinatorRole(name)) {
				found++
			}
			if found > 1 {
				break
			}
		}
		if found < 2 && len(clusters) > 1 {
			out[name] = found
		}
	}
	return out, nil
}

// memberList is any one member's view: it comes without a quorum too.
func (a *Admin) memberList(ctx context.Context) (*clientv3.MemberListResponse, error) {
	ctx, cancel := a.within(ctx)
	defer cancel()
	return a.client.MemberList(ctx, clientv3.WithSerializable())
}

func (a *Admin) head(ctx context.Context, s *Status) error {
	ctx, cancel := a.within(ctx)
	defer cancel()
	resp, err := a.client.Get(ctx, versionPrefix, clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	s.Quorum, s.Revision = true, resp.Header.Revision
	return nil
}

// decided are answers that need a quorum.
func (a *Admin) decided(ctx context.Context, s *Status) error {
	on, err := a.authOn(ctx)
	if err != nil {
		return fmt.Errorf("asking whether authentication is on: %w", err)
	}
	s.Auth, s.AuthKnown = on, true
	ctx, cancel := a.within(ctx)
	defer cancel()
	resp, err := a.client.AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("asking for alarms: %w", err)
	}
	for _, al := range resp.Alarms {
		s.Alarms = append(s.Alarms, Alarm{Member: nameOf(s.Members, al.MemberID), Kind: al.Alarm.String()})
	}
	return nil
}

func nameOf(members []Member, id uint64) string {
	for _, m := range members {
		if m.ID == id && m.Name != "" {
			return m.Name
		}
	}
	return fmt.Sprintf("%x", id)
}

// members asks each member by its own address, or by one of ours if that is it.
func (a *Admin) members(ctx context.Context, list []*pb.Member) []Member {
	known := a.answers(ctx)
	var out []Member
	for _, m := range list {
		row := Member{ID: m.ID, Name: m.Name, Learner: m.IsLearner, PeerURLs: strings.Join(m.PeerURLs, ",")}
		if found, ok := known[m.ID]; ok {
			row.take(found.endpoint, found.resp)
		} else {
			a.askAt(ctx, &row, m.ClientURLs)
		}
		out = append(out, row)
	}
	slices.SortFunc(out, func(x, y Member) int { return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID)) })
	return out
}

func (a *Admin) askAt(ctx context.Context, m *Member, urls []string) {
	if len(urls) == 0 {
		m.Fault = "it has been added and has not started yet"
		return
	}
	for _, u := range urls {
		m.Endpoint = u
		if _, err := a.knock(ctx, u); err != nil {
			m.Fault = err.Error()
			continue
		}
		resp, err := a.ask(ctx, u)
		if err != nil {
			m.Fault = err.Error()
			continue
		}
		m.take(u, resp)
		return
	}
}

// answers are what the given endpoints say, by the member that stands behind each.
func (a *Admin) answers(ctx context.Context) map[uint64]answer {
	out := map[uint64]answer{}
	for _, e := range a.cfg.Endpoints {
		if _, err := a.knock(ctx, e); err != nil {
			continue // it turns up as a member that does not answer
		}
		if resp, err := a.ask(ctx, e); err == nil {
			out[resp.Header.MemberId] = answer{e, resp}
		}
	}
	return out
}

func (a *Admin) ask(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	ctx, cancel := a.within(ctx)
	defer cancel()
	return a.client.Status(ctx, endpoint)
}

// count reads the keys of all federations. local asks one member alone.
func (a *Admin) count(ctx context.Context, local bool) ([]KeyCount, error) {
	all := tally{}
	from, to := below(versionPrefix)
	if err := a.keysOf(ctx, from, to, local, all.add); err != nil {
		return []KeyCount{}, fmt.Errorf("counting keys: %w", err)
	}
	return all.list(), nil
}

// keysOf calls add for each key of a range, page by page.
func (a *Admin) keysOf(ctx context.Context, from, to string, local bool, add func(string)) error {
	opts := []clientv3.OpOption{clientv3.WithKeysOnly(), clientv3.WithLimit(keysPage)}
	if to != "" {
		opts = append(opts, clientv3.WithRange(to))
	}
	if local {
		opts = append(opts, clientv3.WithSerializable())
	}
	for {
		resp, err := a.page(ctx, from, opts)
		if err != nil {
			return err
		}
		for _, kv := range resp.Kvs {
			add(string(kv.Key))
		}
		if !resp.More || len(resp.Kvs) == 0 {
			return nil
		}
		from = string(resp.Kvs[len(resp.Kvs)-1].Key) + "\x00"
	}
}

func (a *Admin) page(ctx context.Context, from string, opts []clientv3.OpOption) (*clientv3.GetResponse, error) {
	ctx, cancel := a.within(ctx)
	defer cancel()
	return a.client.Get(ctx, from, opts...)
}

// probe asks all endpoints at once for their status, and returns one answer for each member of the store
// that they lead to. It returns when want members have answered, or after one request timeout.
func (a *Admin) probe(ctx context.Context, storeID uint64, endpoints []string, want int) map[uint64]answer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		mu    sync.Mutex
		all   sync.WaitGroup
		found = map[uint64]answer{}
	)
	for _, e := range endpoints {
		all.Go(func() {
			resp, err := a.ask(ctx, e)
			if err != nil || resp.Header.ClusterId != storeID {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if _, known := found[resp.Header.MemberId]; !known {
				found[resp.Header.MemberId] = answer{e, resp}
			}
			if len(found) >= want {
				cancel()
			}
		})
	}
	all.Wait()
	return found
}

const (
	// maxLargest is how many users of space are named.
	maxLargest = 5
	// valuesPage is how many values one request reads: at most 48 MiB, by etcd's limit on a value.
	valuesPage = 32
)

// largest reads all values of the store, and returns the biggest users of space, the largest first.
func (a *Admin) largest(ctx context.Context) ([]Usage, error) {
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	defer cancel()
	keys, bytes := tally{}, map[KeyCount]int64{}
	opts := []clientv3.OpOption{clientv3.WithFromKey(), clientv3.WithLimit(valuesPage), clientv3.WithSerializable()}
	for from, more := "\x00", true; more; {
		resp, err := a.page(ctx, from, opts)
		if err != nil {
			return nil, err
		}
		for _, kv := range resp.Kvs {
			owner := chargedTo(string(kv.Key))
			keys[owner]++
			bytes[owner] += int64(len(kv.Key) + len(kv.Value))
			from = string(kv.Key) + "\x00"
		}
		more = resp.More && len(resp.Kvs) > 0
	}
	var out []Usage
	for _, k := range keys.list() {
		out = append(out, Usage{k, bytes[KeyCount{Federation: k.Federation, Kind: k.Kind, Cluster: k.Cluster}]})
	}
	slices.SortStableFunc(out, func(x, y Usage) int { return cmp.Compare(y.Bytes, x.Bytes) })
	return out[:min(len(out), maxLargest)], nil
}

// chargedTo is ownerOf, and also charges a cluster with keys of an unknown shape below its own prefixes.
func chargedTo(key string) KeyCount {
	rest, ours := strings.CutPrefix(key, versionPrefix)
	if !ours {
		return KeyCount{Kind: "other"}
	}
	owner := ownerOf(key)
	if p := strings.SplitN(rest, "/", 4); owner.Kind == "other" && len(p) == 4 {
		owner.Kind, owner.Cluster = p[1], p[2]
	}
	return owner
}

// Ping returns nil if a member answers at one of the endpoints, also without a quorum. Every user of the store may.
func Ping(ctx context.Context, cfg Config) error {
	a, err := Connect(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := a.within(ctx)
	defer cancel()
	_, err = pb.NewMaintenanceClient(a.client.ActiveConnection()).Status(ctx, &pb.StatusRequest{}, grpc.WaitForReady(true))
	return err
}

// Usage is the space that the keys of one kind and cluster take. Federation is empty for keys that are
// not Causeway's.
type Usage struct {
	KeyCount
	// Bytes are those of the keys and their values.
	Bytes int64 `json:"bytes"`
}

// String is, for example, "exports of cluster eu-west in federation prod (12 keys, 1.5 MiB)".
func (u Usage) String() string {
	what := u.Kind
	if u.Cluster != "" {
		what += " of cluster " + u.Cluster
	}
	what += " in federation " + u.Federation
	if u.Federation == "" {
		what = "keys outside " + versionPrefix
	}
	return fmt.Sprintf("%s (%d keys, %.1f MiB)", what, u.Keys, float64(u.Bytes)/(1<<20))
}
