package httprule

import (
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// IsRead says whether a request is among those that are declared to change nothing. grpc says that it is a gRPC call.
// A path with dot segments never is, however they are written: servers disagree on where it leads.
func IsRead(reads []federation.HTTPRead, method, requestTarget string, grpc bool) bool {
	path := normalizeEscapes(splitTarget(requestTarget).path)
	if method != "POST" || path == "" || normalize(path) != path || hidesTraversal(path) {
		return false
	}
	service, name, _ := strings.Cut(path[1:], "/")
	return slices.ContainsFunc(reads, func(r federation.HTTPRead) bool {
		switch {
		case r.Prefix:
			return hasPathPrefix(path, prefixOf(Text{Value: r.Path}))
		case r.Path != "":
			return path == normalize(r.Path)
		}
		return grpc && service == r.Service && (name == r.Method || r.Method == "" && !strings.Contains(name, "/"))
	})
}
