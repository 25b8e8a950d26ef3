package federation

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CheckProtocol is how a health check asks an endpoint.
type CheckProtocol string

// The protocols of a health check.
const (
	// CheckHTTP is a GET over HTTP/1.1.
	CheckHTTP CheckProtocol = "HTTP"
	// CheckHTTPS is a GET over TLS. The certificate is not verified.
	CheckHTTPS CheckProtocol = "HTTPS"
	// CheckGRPC is grpc.health.v1.Health/Check without TLS.
	CheckGRPC CheckProtocol = "GRPC"
	// CheckTCP connects, and may send and expect bytes.
	CheckTCP CheckProtocol = "TCP"
	// CheckPostgreSQL begins a login, as pg_isready does.
	CheckPostgreSQL CheckProtocol = "PostgreSQL"
	// CheckMySQL completes a handshake without a password.
	CheckMySQL CheckProtocol = "MySQL"
	// CheckRedis sends PING, or ROLE in a primary check.
	CheckRedis CheckProtocol = "Redis"
)

// The default and the limits of a health check.
const (
	DefaultCheckInterval = time.Second
	MinCheckInterval     = 500 * time.Millisecond
	MaxCheckInterval     = 5 * time.Minute
	// MaxCheckText bounds the path, the gRPC service's name, and the texts to send and to expect, in bytes.
	MaxCheckText = 1024
)

// HealthCheck is what an exporting cluster's gateways ask each endpoint of one service port. The
// zero value is no check.
type HealthCheck struct {
	Protocol CheckProtocol
	// Path is the path and query of an HTTP or HTTPS check.
	Path string `json:",omitempty"`
	// Service is the name that a gRPC check asks about; empty is the whole server.
	Service  string `json:",omitempty"`
	Interval time.Duration
	// Send and Expect are those of a TCP check.
	Send   EscapedBytes `json:",omitempty"`
	Expect EscapedBytes `json:",omitempty"`
	// PodPort is a port of the pod that the Service lacks; 0 is the endpoint's own.
	PodPort uint16 `json:",omitempty"`
	// Primary says that a pass means "this pod is the primary", and not "this pod works".
	Primary bool `json:",omitempty"`
}

// EscapedBytes is printable ASCII with the escapes of a Go string, such as \r, \n, \\ and \x00.
type EscapedBytes string

// Decode returns the bytes that the text stands for.
func (e EscapedBytes) Decode() (out []byte, err error) {
	for rest := string(e); rest != ""; {
		r, multibyte, tail, err := strconv.UnquoteChar(rest, 0)
		if err != nil || multibyte || rest[0] < ' ' || rest[0] > '~' {
			return nil, fmt.Errorf(`cannot be read at %.12q: write printable ASCII, and \r, \n, \t, \\ or \xNN for other bytes`, rest)
		}
		out, rest = append(out, byte(r)), tail //nolint:gosec // it is no multibyte rune
	}
	return out, nil
}

// Name is "health-check" or "primary-check". The names of the check's annotations and flags begin with it.
func (c HealthCheck) Name() string {
	if c.Primary {
		return "primary-check"
	}
	return "health-check"
}

// String describes the check, such as "HTTP GET /healthz every 1s".
func (c HealthCheck) String() string {
	what := string(c.Protocol) + " check"
	switch {
	case c.isHTTP():
		what = fmt.Sprintf("%s GET %s", c.Protocol, c.Path)
	case c.Protocol == CheckGRPC && c.Service != "":
		what = "gRPC health check of " + c.Service
	case c.Protocol == CheckGRPC:
		what = "gRPC health check"
	case c.Send != "" || c.Expect != "":
		what += fmt.Sprintf(" that sends '%s' and expects '%s'", c.Send, c.Expect)
	}
	return fmt.Sprintf("%s every %s", what, c.Interval)
}

// On is String with the port: servicePort, unless the check goes to a port of the pod.
func (c HealthCheck) On(servicePort uint16) string {
	if c.PodPort != 0 {
		return fmt.Sprintf("%s on the pods' port %d", c, c.PodPort)
	}
	return fmt.Sprintf("%s on port %d", c, servicePort)
}

func (c HealthCheck) isHTTP() bool { return c.Protocol == CheckHTTP || c.Protocol == CheckHTTPS }

// protocols are those that can answer the check's question, and choice is their list for a message.
func (c HealthCheck) protocols() (all []CheckProtocol, choice string) {
	all = []CheckProtocol{CheckHTTP, CheckHTTPS, CheckGRPC, CheckTCP, CheckRedis}
	if c.Primary {
		return all, "HTTP, HTTPS, GRPC, TCP or Redis"
	}
	return append(all, CheckPostgreSQL, CheckMySQL), "HTTP, HTTPS, GRPC, TCP, PostgreSQL, MySQL or Redis"
}

// Validate joins all faults. Each begins with the setting's name, which its annotation and its flag share.
func (c HealthCheck) Validate() error {
	var faults []error
	name := c.Name()
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(name+format, args...)) }
	switch known, choice := c.protocols(); {
	case c.Protocol == "":
		fault(" is not set: write %s", choice)
	case c.Protocol == CheckPostgreSQL && c.Primary, c.Protocol == CheckMySQL && c.Primary:
		fault(" cannot be %s, which tells its role only after a login: ask its manager over HTTP, such as Patroni's /primary", c.Protocol)
	case !slices.Contains(known, c.Protocol):
		fault(" %.40q is no protocol: write %s", string(c.Protocol), choice)
	case c.isHTTP():
		faults = append(faults, checkPath(name+"-path", c.Path))
	case c.Path != "":
		fault("-path is only for HTTP and HTTPS: remove it")
	case c.Protocol == CheckTCP && c.Primary && c.Expect == "":
		fault("-expect is not set, so a standby would pass too: write what only the primary answers")
	}
	if c.Protocol == CheckGRPC {
		faults = append(faults, checkText(name+"-service", c.Service, "give the name that the server has registered"))
	} else if c.Service != "" {
		fault("-service is only for GRPC: remove it")
	}
	faults = append(faults, c.checkBytes(name+"-send", c.Send), c.checkBytes(name+"-expect", c.Expect))
	if c.Interval < MinCheckInterval || c.Interval > MaxCheckInterval {
		fault("-interval %s is out of range: write %s to %s", c.Interval, MinCheckInterval, MaxCheckInterval)
	}
	return errors.Join(faults...)
}

func (c HealthCheck) checkBytes(setting string, text EscapedBytes) error {
	switch {
	case text != "" && c.Protocol != CheckTCP:
		return fmt.Errorf("%s is only for TCP: remove it", setting)
	case len(text) > MaxCheckText:
		return fmt.Errorf("%s has %d bytes: shorten it to %d", setting, len(text), MaxCheckText)
	}
	if _, err := text.Decode(); err != nil {
		return fmt.Errorf("%s %w", setting, err)
	}
	return nil
}

func checkPath(setting, path string) error {
	if err := checkText(setting, path, "remove or percent-encode it"); err != nil {
		return err
	}
	if _, err := url.ParseRequestURI(path); err != nil || !strings.HasPrefix(path, "/") || strings.Contains(path, "#") {
		return fmt.Errorf("%s %.40q is no URL path: write one such as /healthz, without a host or a fragment", setting, path)
	}
	return nil
}

func checkText(setting, text, remedy string) error {
	if len(text) > MaxCheckText {
		return fmt.Errorf("%s has %d bytes: shorten it to %d", setting, len(text), MaxCheckText)
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Errorf("%s %.40q has a control character, a space or a character outside ASCII: %s", setting, text, remedy)
	}
	return nil
}

// HealthCheckSettings are a health check as a user writes it. Empty settings take their defaults.
type HealthCheckSettings struct {
	Protocol, Port, Path, Service, Interval, Send, Expect string
	// Primary says that they are those of the primary check.
	Primary bool
}

// IsSet says whether the user has written any of them.
func (s HealthCheckSettings) IsSet() bool { return s != HealthCheckSettings{Primary: s.Primary} }

// All yields each setting under the name of its annotation and its flag.
func (s *HealthCheckSettings) All() iter.Seq2[string, *string] {
	return func(yield func(string, *string) bool) {
		name := HealthCheck{Primary: s.Primary}.Name()
		_ = yield(name, &s.Protocol) && yield(name+"-port", &s.Port) && yield(name+"-path", &s.Path) && yield(name+"-service", &s.Service) &&
			yield(name+"-send", &s.Send) && yield(name+"-expect", &s.Expect) && yield(name+"-interval", &s.Interval)
	}
}

// Parse returns the check, and the one of a Service's TCP ports whose endpoints it asks. The error joins all faults.
func (s HealthCheckSettings) Parse(tcp []ExportedPort) (HealthCheck, uint16, error) {
	c := HealthCheck{
		Protocol: CheckProtocol(s.Protocol), Path: s.Path, Service: s.Service, Interval: DefaultCheckInterval,
		Send: EscapedBytes(s.Send), Expect: EscapedBytes(s.Expect), Primary: s.Primary,
	}
	known, _ := HealthCheck{}.protocols()
	if at := slices.IndexFunc(known, func(p CheckProtocol) bool { return strings.EqualFold(string(p), s.Protocol) }); at >= 0 {
		c.Protocol = known[at]
	}
	if c.isHTTP() {
		c.Path = cmp.Or(c.Path, "/")
	}
	var unreadable error
	if interval, err := time.ParseDuration(s.Interval); err == nil {
		c.Interval = interval
	} else if s.Interval != "" {
		unreadable = fmt.Errorf("%s-interval %.40q is no duration: write one such as 2s", c.Name(), s.Interval)
	}
	port, unknown := s.port(&c, tcp)
	if err := errors.Join(c.Validate(), unreadable, unknown); err != nil {
		return HealthCheck{}, 0, err
	}
	return c, port, nil
}

// port sets c.PodPort for a number that the Service lacks. Such a check asks the pods of the Service's lowest port.
func (s HealthCheckSettings) port(c *HealthCheck, tcp []ExportedPort) (uint16, error) {
	numbers := make([]string, len(tcp))
	for i, p := range tcp {
		numbers[i] = strconv.Itoa(int(p.Port))
	}
	number, err := strconv.ParseUint(s.Port, 10, 16)
	at := slices.IndexFunc(tcp, func(p ExportedPort) bool { return p.Name == s.Port || uint64(p.Port) == number && err == nil })
	switch {
	case len(tcp) == 0:
		return 0, fmt.Errorf("%s needs a TCP port, and the Service has none: add one", c.Name())
	case s.Port == "" && len(tcp) == 1:
		return tcp[0].Port, nil
	case s.Port == "":
		return 0, fmt.Errorf("%s-port is not set, and the Service has several TCP ports: write one of %s", c.Name(), strings.Join(numbers, ", "))
	case at >= 0:
		return tcp[at].Port, nil
	case err != nil || number == 0:
		return 0, fmt.Errorf("%s-port %.40q is no TCP port of the Service: write the name or number of one (%s), or the number of another port of the pods",
			c.Name(), s.Port, strings.Join(numbers, ", "))
	}
	c.PodPort = uint16(number)
	return slices.MinFunc(tcp, func(a, b ExportedPort) int { return cmp.Compare(a.Port, b.Port) }).Port, nil
}
