package federation

import "strings"

// IsHTTP says whether a port's appProtocol, in any letter case, promises HTTP without TLS.
func IsHTTP(appProtocol string) bool {
	for _, name := range [...]string{"http", "http2", "h2c", "grpc", "grpc-web", "kubernetes.io/h2c", "kubernetes.io/ws"} {
		if strings.EqualFold(appProtocol, name) {
			return true
		}
	}
	return false
}
