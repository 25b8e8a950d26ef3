package federation

import (
	"cmp"
	"errors"
	"fmt"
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
)

// The default and the limits of a health check.
const (
	DefaultCheckInterval = time.Second
	MinCheckInterval     = 500 * time.Millisecond
	MaxCheckInterval     = 5 * time.Minute
	// MaxCheckText bounds the path, and the gRPC service's name, in bytes.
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
}

// String describes the check, such as "HTTP GET /healthz every 1s".
func (c HealthCheck) String() string {
	switch {
	case c.Protocol != CheckGRPC:
		return fmt.Sprintf("%s GET %s every %s", c.Protocol, c.Path, c.Interval)
	case c.Service != "":
		return fmt.Sprintf("gRPC health check of %s every %s", c.Service, c.Interval)
	}
	return fmt.Sprintf("gRPC health check every %s", c.Interval)
}

// Validate joins all faults. Each begins with the setting's name, which its annotation and its flag share.
func (c HealthCheck) Validate() error {
	var faults []error
	switch c.Protocol {
	case CheckHTTP, CheckHTTPS:
		faults = append(faults, checkPath(c.Path))
		if c.Service != "" {
			faults = append(faults, errors.New("health-check-service is only for GRPC: remove it"))
		}
	case CheckGRPC:
		faults = append(faults, checkText("health-check-service", c.Service, "give the name that the server has registered"))
		if c.Path != "" {
			faults = append(faults, errors.New("health-check-path is only for HTTP and HTTPS: remove it, or use health-check-service"))
		}
	case "":
		faults = append(faults, errors.New("health-check is not set: write HTTP, HTTPS or GRPC"))
	default:
		faults = append(faults, fmt.Errorf("health-check %.40q is no protocol: write HTTP, HTTPS or GRPC", string(c.Protocol)))
	}
	if c.Interval < MinCheckInterval || c.Interval > MaxCheckInterval {
		faults = append(faults, fmt.Errorf("health-check-interval %s is out of range: write %s to %s", c.Interval, MinCheckInterval, MaxCheckInterval))
	}
	return errors.Join(faults...)
}

func checkPath(path string) error {
	if err := checkText("health-check-path", path, "remove or percent-encode it"); err != nil {
		return err
	}
	if _, err := url.ParseRequestURI(path); err != nil || !strings.HasPrefix(path, "/") || strings.Contains(path, "#") {
		return fmt.Errorf("health-check-path %.40q is no URL path: write one such as /healthz, without a host or a fragment", path)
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
	Protocol, Port, Path, Service, Interval string
}

// Parse returns the check, and the one of a Service's TCP ports that it goes to. The error joins all faults.
func (s HealthCheckSettings) Parse(tcp []ExportedPort) (HealthCheck, uint16, error) {
	c := HealthCheck{Protocol: CheckProtocol(strings.ToUpper(s.Protocol)), Path: s.Path, Service: s.Service, Interval: DefaultCheckInterval}
	if c.Protocol != CheckGRPC {
		c.Path = cmp.Or(c.Path, "/")
	}
	var unreadable error
	if interval, err := time.ParseDuration(s.Interval); err == nil {
		c.Interval = interval
	} else if s.Interval != "" {
		unreadable = fmt.Errorf("health-check-interval %.40q is no duration: write one such as 2s", s.Interval)
	}
	port, unknown := s.port(tcp)
	if err := errors.Join(c.Validate(), unreadable, unknown); err != nil {
		return HealthCheck{}, 0, err
	}
	return c, port, nil
}

func (s HealthCheckSettings) port(tcp []ExportedPort) (uint16, error) {
	numbers := make([]string, len(tcp))
	for i, p := range tcp {
		numbers[i] = strconv.Itoa(int(p.Port))
	}
	at := max(slices.Index(numbers, s.Port), slices.IndexFunc(tcp, func(p ExportedPort) bool { return p.Name == s.Port }))
	switch {
	case len(tcp) == 0:
		return 0, errors.New("health-check needs a TCP port, and the Service has none: add one")
	case s.Port == "" && len(tcp) == 1:
		return tcp[0].Port, nil
	case s.Port == "":
		return 0, fmt.Errorf("health-check-port is not set, and the Service has several TCP ports: write one of %s", strings.Join(numbers, ", "))
	case at < 0:
		return 0, fmt.Errorf("health-check-port %.40q is no TCP port of the Service: write the name or number of one (%s), or add it to the Service", s.Port, strings.Join(numbers, ", "))
	}
	return tcp[at].Port, nil
}
