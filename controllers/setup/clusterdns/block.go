package clusterdns

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns/internal/corefile"
)

// mark is the comment by which our server block is known after the Service's address has changed.
const mark = "# Managed by causewayctl dns."

// serverBlock has no cache, which would keep every answer for at least 5 s, "no such name"
// too. max_concurrent bounds the memory that queries take while our servers are silent.
// force_tcp is for firewalls that admit UDP between nodes only on port 53, while our servers listen on 1053.
func serverBlock(key string, service netip.Addr) string {
	return fmt.Sprintf(`%s {
    %s
    errors
    forward . %s {
        force_tcp
        max_concurrent 1000
    }
}`, key, mark, service)
}

const forceTCP = "force_tcp"

// outdated says whether a block is our own rule without force_tcp, as stored Corefiles may have it.
// Replacing it loses no edit of a user's.
func outdated(f corefile.File, b corefile.Block) bool {
	earlier := slices.DeleteFunc(corefile.Words(serverBlock(b.Keys[0], target(b))), func(word string) bool { return word == forceTCP })
	return slices.Equal(corefile.Words(f.Text(b)), earlier)
}

var (
	// zoneWord matches the zone and names in it, also as a rewrite rule's regular expression writes them.
	zoneWord = regexp.MustCompile(`(?i)(^|[^a-z0-9-])clusterset\\?\.local($|[^a-z0-9-])`)
	// plainKey matches a server block's key for DNS without TLS: zone, and port with its colon.
	plainKey = regexp.MustCompile(`^(?:dns://)?([A-Za-z0-9._-]+)(:[0-9]{1,5})?$`)
)

func mentionsZone(text string) bool {
	return slices.ContainsFunc(corefile.Words(text), zoneWord.MatchString)
}

func isZone(name string) bool { return strings.EqualFold(strings.TrimSuffix(name, "."), Zone) }

// ourBlock also takes a block without the mark that forwards to our Service: it was written
// by hand, or a tool that rewrites the Corefile has dropped the comment.
func ourBlock(f corefile.File, service netip.Addr) (corefile.Block, bool) {
	for _, b := range f.Blocks {
		key := plainKey.FindStringSubmatch(b.Keys[0])
		if len(b.Keys) != 1 || key == nil || !isZone(key[1]) {
			continue
		}
		if strings.Contains(f.Text(b), mark) || service.IsValid() && target(b) == service {
			return b, true
		}
	}
	return corefile.Block{}, false
}

// target is the one address to which a block forwards everything; otherwise it is not valid.
func target(b corefile.Block) netip.Addr {
	args, _ := b.Directive("forward")
	if len(args) < 2 || (args[0] != "." && !isZone(args[0])) || (len(args) > 2 && args[2] != "{") {
		return netip.Addr{}
	}
	return nameserver(args[1])
}
