package egress

import (
	"errors"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Config bounds and times the egress.
type Config struct {
	// Local is the address on which the egress ports listen.
	Local netip.Addr
	// SecondLocal is one of the other IP family on which they listen too; invalid is none.
	SecondLocal netip.Addr
	// ConnectBudget bounds all attempts for one client together.
	ConnectBudget time.Duration
	// AttemptMin and AttemptSlack make the patience of one attempt:
	// max(2 RTT + AttemptSlack, AttemptMin) from OPEN to its answer.
	AttemptMin, AttemptSlack time.Duration
	// AttemptMax bounds what a busy peer adds to that patience: twice what its answers
	// took lately.
	AttemptMax time.Duration
	// FirstContact is that patience while no round-trip time is known.
	FirstContact time.Duration
	// EndpointTimeout bounds dialling one endpoint of our own cluster.
	EndpointTimeout time.Duration
	// MaxEarly is how many bytes of a client are kept until an endpoint accepts.
	MaxEarly int
	// RetryPorts is the interval at which ports that could not be opened are tried.
	RetryPorts time.Duration
	// Drain is how long connections may go on after Run's context has ended.
	Drain time.Duration
	// ConnectionDrain is how long an established connection may stay at a target that new
	// ones no longer go to; one that is in use, twice as long. 0 is for ever.
	ConnectionDrain time.Duration
	// LinkAge is how long the requests of an HTTP client go to one endpoint of a cluster, and LinkRest how
	// long an HTTP/1 endpoint surely keeps a connection on which nothing comes. Both apply only where a client
	// has connections of its own, as with the PROXY protocol.
	LinkAge, LinkRest time.Duration
	// Bandwidth is what the connections to one cluster may take, and those from it.
	Bandwidth resilience.Bandwidth
	// Sniff is how long a client of a service that promises HTTP may say nothing until it
	// is carried unread.
	Sniff time.Duration
	// ResponseTimeout is how long an endpoint may take from the end of a request to the header of its
	// answer, where the route has no PerTryTimeout. 0 is for ever: some wait on purpose.
	ResponseTimeout time.Duration
	// SilenceTimeout is how long an open connection or request outlives a path that is down, where the
	// route does not say. 0 resets them at once.
	SilenceTimeout time.Duration
	// MaxHeader bounds an HTTP request's header in bytes, and HeaderTimeout the time from
	// its first byte to its last.
	MaxHeader     int
	HeaderTimeout time.Duration
	// Resilience is how much each target gets.
	Resilience resilience.Config
}

// DefaultConfig has no Local address; the caller sets it.
func DefaultConfig() Config {
	return Config{ConnectBudget: 20 * time.Second, AttemptMax: 3 * time.Second, AttemptMin: 150 * time.Millisecond, AttemptSlack: 100 * time.Millisecond,
		FirstContact: time.Second, EndpointTimeout: time.Second, MaxEarly: 16 << 10,
		RetryPorts: 3 * time.Second, Drain: 30 * time.Second,
		ConnectionDrain: 5 * time.Minute, LinkAge: 30 * time.Second, LinkRest: 3 * time.Second, Sniff: time.Second, MaxHeader: 128 << 10, HeaderTimeout: 30 * time.Second, Resilience: resilience.DefaultConfig()}
}

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if !c.Local.IsValid() {
		errs = append(errs, errors.New("local address for egress ports is missing"))
	}
	if c.ConnectBudget <= 0 || c.AttemptMin <= 0 || c.AttemptSlack < 0 || c.FirstContact <= 0 || c.EndpointTimeout <= 0 || c.RetryPorts <= 0 {
		errs = append(errs, errors.New("egress times must be positive"))
	}
	if c.MaxEarly < 0 || c.MaxEarly > 16<<10 {
		errs = append(errs, errors.New("early data must be at most 16 KiB"))
	}
	if c.LinkAge <= 0 || c.LinkRest <= 0 || c.Sniff <= 0 || c.HeaderTimeout <= 0 || c.MaxHeader < 4<<10 {
		errs = append(errs, errors.New("times for HTTP must be positive, and a header at least 4 KiB"))
	}
	if c.Drain < 0 || c.ConnectionDrain < 0 || c.ResponseTimeout < 0 {
		errs = append(errs, errors.New("drain times and the response timeout must not be negative"))
	}
	return errors.Join(append(errs, c.Resilience.Validate(), c.Bandwidth.Validate())...)
}
