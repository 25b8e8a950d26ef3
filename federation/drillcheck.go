package federation

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// The limits of a drill's checks.
const (
	// MaxDrillChecks bounds the checks of one drill, and the paths that one export allows.
	MaxDrillChecks = 16
	// MaxDrillCheckText bounds a check's path, expected text and gRPC service, in bytes.
	MaxDrillCheckText = 256
	// MaxOrderedChecks bounds the checks of one Order, with the exports' health checks.
	MaxOrderedChecks = 256
	// MaxCheckedStandbys bounds the standbys that a gateway checks for one port.
	MaxCheckedStandbys = 8
)

// CheckMethod is the kind of request that a drill's check is.
type CheckMethod string

// The methods.
const (
	MethodGet  CheckMethod = "GET"
	MethodHead CheckMethod = "HEAD"
	// MethodGRPC is grpc.health.v1.Health/Check.
	MethodGRPC CheckMethod = "GRPC"
)

// DrillCheck is a request that a drill sends to each standby of a service.
type DrillCheck struct {
	Service ServiceName `json:"service"`
	// Port is 0 for the service's only TCP port.
	Port   uint16      `json:"port,omitempty"`
	Method CheckMethod `json:"method"`
	// Path includes the query. Status is the one that is expected, and Contains a text that the body must have.
	Path     string `json:"path,omitempty"`
	Status   uint16 `json:"status,omitempty"`
	Contains string `json:"contains,omitempty"`
	// GRPCService is the name that a gRPC check asks about; empty is the whole server.
	GRPCService string `json:"grpcService,omitempty"`
}

// String is such as "GET /cart".
func (c DrillCheck) String() string {
	if c.Method == MethodGRPC {
		return "the gRPC health check of " + cmp.Or(c.GRPCService, "the server")
	}
	return string(c.Method) + " " + c.Path
}

// Validate returns the first fault, which begins with the field's name.
func (c DrillCheck) Validate() error {
	switch {
	case max(len(c.Path), len(c.Contains), len(c.GRPCService)) > MaxDrillCheckText:
		return fmt.Errorf("path, contains and grpc.service may have %d bytes each: shorten them", MaxDrillCheckText)
	case c.Method == MethodGRPC:
		return checkText("grpc.service", c.GRPCService, "give the name that the server has registered")
	case c.Method != MethodGet && c.Method != MethodHead:
		return fmt.Errorf("method %.40q is not allowed: write GET or HEAD", string(c.Method))
	case c.Method == MethodHead && c.Contains != "":
		return errors.New("contains needs a body, and HEAD gets none: use GET")
	case c.Status < 200 || c.Status > 499:
		return fmt.Errorf("status %d is no answer of a working service: write 200 to 499", c.Status)
	}
	return checkDrillPath(c.Path)
}

// checkDrillPath refuses what a server could take for another host, or for a path outside an allowed prefix.
func checkDrillPath(path string) error {
	if err := checkText("path", path, "remove or percent-encode it"); err != nil {
		return err
	}
	u, err := url.ParseRequestURI(path)
	if err != nil || !strings.HasPrefix(path, "/") || strings.HasPrefix(u.Path, "//") || strings.Contains(path, "#") {
		return fmt.Errorf("path %.40q is no URL path: write one such as /cart, without a host or a fragment", path)
	}
	if strings.Contains(u.Path, "..") || strings.ContainsFunc(u.Path, func(r rune) bool { return r < ' ' || r == '\\' || r == '%' }) {
		return fmt.Errorf("path %.40q has two dots, a backslash, or an encoded control character or percent sign: write the path that it stands for", path)
	}
	return nil
}

// ParseDrillPaths reads the paths that an export lets drills request. Commas or white space separate them, and a final * is any rest.
func ParseDrillPaths(text string) ([]string, error) {
	var paths []string
	for path := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		if paths = append(paths, path); len(paths) > MaxDrillChecks || len(path) > MaxDrillCheckText {
			return nil, fmt.Errorf("at most %d paths of %d bytes are allowed: end a common prefix with *", MaxDrillChecks, MaxDrillCheckText)
		}
		if err := checkDrillPath(path); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// Consents says whether an export lets drills send a check. The gRPC health call and the path of its own health check need no consent.
func (e Export) Consents(c DrillCheck) bool {
	if c.Method == MethodGRPC {
		return true
	}
	p := e.Properties
	return p != nil && (c.Path == p.Check.Path && c.Port == p.CheckPort && p.Check.PodPort == 0 || slices.ContainsFunc(p.DrillPaths, func(allowed string) bool {
		prefix, open := strings.CutSuffix(allowed, "*")
		return c.Path == allowed || open && strings.HasPrefix(c.Path, prefix)
	}))
}

// OrderedCheck is a check as gateways get it: a drill's own Request, or else an export's Health check.
type OrderedCheck struct {
	Port    ServicePort
	Request DrillCheck
	Health  HealthCheck
	// Clusters are those whose exports allow it.
	Clusters []ClusterName
	// AppProtocol is the port's, in a look. Unless it promises HTTP, a connection takes the place of the empty request.
	AppProtocol string
}

// IsProbe says that it is neither, but the request that asks nothing. That can show a flaw, and proves nothing.
func (c OrderedCheck) IsProbe() bool { return c.Request.Method == "" && c.Health.Protocol == "" }

// HealthCheckName is what results call an export's health check.
const HealthCheckName = "its health check"

func (c OrderedCheck) String() string {
	switch {
	case c.IsProbe():
		return "an empty request"
	case c.Request.Method == "":
		return HealthCheckName
	}
	return c.Request.String()
}

// StandbyCheck is what one standby has made of a port's checks. Of several checks it tells the worst.
type StandbyCheck struct {
	Cluster ClusterName `json:"cluster"`
	// Check names the request, and Probe says that it is the one that asks nothing.
	Check string `json:"check"`
	Probe bool   `json:"probe,omitempty"`
	// Sent counts those that have ended in the phase of the run in which most have Failed.
	Sent   uint32 `json:"sent"`
	Failed uint32 `json:"failed,omitempty"`
	// Finding is what was wrong with the latest failed one or, if none was Sent, why not. It never repeats a response.
	Finding string `json:"finding,omitempty"`
	// Pending says that the first ones have not ended yet.
	Pending bool `json:"pending,omitempty"`
}

// Fails says that more have failed than bad luck explains: at least two, and a fifth.
func (c StandbyCheck) Fails() bool { return c.Failed >= 2 && 5*uint64(c.Failed) >= uint64(c.Sent) }

// Proves says that the standby has given the answers that the service's owner expects.
func (c StandbyCheck) Proves() bool { return !c.Probe && !c.Pending && c.Sent > c.Failed && !c.Fails() }

// Worse returns the one of two results for a standby that a report must not hide.
func (c StandbyCheck) Worse(o StandbyCheck) StandbyCheck {
	rank := func(c StandbyCheck) int {
		return slices.Index([]bool{c.Fails(), c.Pending, c.Sent == 0, c.Failed > 0, true}, true)
	}
	if rank(o) < rank(c) {
		return o
	}
	return c
}

// AsFinding is the result of checks that have ended, without its port and time.
func (c StandbyCheck) AsFinding() Finding {
	f := Finding{Cluster: c.Cluster, Evidence: EvidenceChecks}
	if c.Probe {
		f.Evidence = EvidenceConnections
	}
	if c.Fails() {
		f.Check = fmt.Sprintf("%.100s", c.Check)
		f.Failure = f.Check + " has failed: " + c.Finding
	}
	return f
}
