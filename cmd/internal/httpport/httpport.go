// Package httpport guesses which ports speak HTTP although gateways carry them as TCP, and words the hint
// that `causewayctl export` and `check` give. Nothing is routed by the guess. Any goroutine may call it.
package httpport

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Port is a port of a Service or of a ServiceImport.
type Port struct {
	Name        string
	Number      int32
	Protocol    corev1.Protocol
	AppProtocol *string
}

// Hint returns the finding and its remedy; both are empty for a port that gives no cause.
func (p Port) Hint() (finding, remedy string) {
	guess := p.guess()
	if guess == "" {
		return "", ""
	}
	port := fmt.Sprint("port ", p.Number)
	if p.Name != "" {
		port += " (" + p.Name + ")"
	}
	return port + " looks like HTTP but is carried as TCP, so gateways see no error responses, and retry no request",
		"Set `appProtocol: " + guess + "` on that port of the Service in every exporting cluster, or `appProtocol: tcp` if it is not HTTP."
}

// guess is the appProtocol that the port seems to lack. Any stated one is the user's choice.
func (p Port) guess() string {
	if p.AppProtocol != nil && *p.AppProtocol != "" || p.Protocol != "" && p.Protocol != corev1.ProtocolTCP {
		return ""
	}
	words := strings.Split(p.Name, "-")
	named := func(names ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(names, word) })
	}
	switch {
	case named("tcp", "tls", "mtls", "ssl", "https", "grpcs", "secure") || p.Number == 443 || p.Number == 8443:
		return ""
	case named("grpc") && !named("web") || p.Number == 50051:
		return "grpc"
	case named("http2", "h2c"):
		return "http2"
	case named("http", "web") || p.Number == 80 || p.Number == 8000 || p.Number == 8080:
		return "http"
	}
	return ""
}
