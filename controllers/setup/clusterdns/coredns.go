package clusterdns

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns/internal/corefile"
)

// source is one key of a ConfigMap that holds server blocks.
type source struct {
	cm   *corev1.ConfigMap
	key  string
	file corefile.File
}

func parseSource(cm *corev1.ConfigMap, key string) (source, error) {
	file, err := corefile.Parse(cm.Data[key])
	if err != nil {
		return source{}, fmt.Errorf("%s is not understood: %w; correct it, or edit it by hand as docs/reference/dns.md describes", place(cm, key), err)
	}
	return source{cm: cm, key: key, file: file}, nil
}

func (s source) String() string { return place(s.cm, s.key) }

// coreDNS is a Corefile with what it imports from coredns-custom.
type coreDNS struct {
	deployment *appsv1.Deployment
	custom     *corev1.ConfigMap // nil unless the pods mount it
	sources    []source          // the Corefile first
	imports    bool              // whether the Corefile imports server blocks from custom
}

func readCoreDNS(ctx context.Context, kube client.Reader, deployment *appsv1.Deployment) (coreDNS, error) {
	d := coreDNS{deployment: deployment}
	cm, err := configMap(ctx, kube, coreDNSName)
	if err != nil {
		return d, err
	}
	if cm.Data[corefileKey] == "" {
		return d, fmt.Errorf("%s is missing or empty, so CoreDNS is configured elsewhere: %s", place(cm, corefileKey), byHand)
	}
	root, err := parseSource(cm, corefileKey)
	if err != nil {
		return d, err
	}
	d.sources = []source{root}
	mounted := volume(deployment, customName)
	if mounted == nil {
		return d, nil
	}
	if d.custom, err = configMap(ctx, kube, customName); err != nil {
		return d, err
	}
	// A volume with a list of items would not show a new key.
	d.imports = len(mounted.Items) == 0 && slices.ContainsFunc(root.file.Imports, isCustomImport)
	for _, key := range slices.Sorted(maps.Keys(d.custom.Data)) {
		if !d.imports || !strings.HasSuffix(key, ".server") {
			continue
		}
		s, err := parseSource(d.custom, key)
		if err != nil {
			return d, err
		}
		d.sources = append(d.sources, s)
	}
	return d, nil
}

// isCustomImport knows the patterns of AKS and of k3s.
func isCustomImport(pattern string) bool {
	return pattern == "custom/*.server" || pattern == "/etc/coredns/custom/*.server"
}

// texts returns everything that CoreDNS may load, by its place.
func (d coreDNS) texts() map[string]string {
	root := d.sources[0]
	out := map[string]string{root.String(): root.cm.Data[root.key]}
	if d.custom != nil {
		for key, text := range d.custom.Data {
			out[place(d.custom, key)] = text
		}
	}
	return out
}

func (d coreDNS) ours(service netip.Addr) (source, corefile.Block, bool) {
	for _, s := range d.sources {
		if b, found := ourBlock(s.file, service); found {
			return s, b, true
		}
	}
	return source{}, corefile.Block{}, false
}

func (d coreDNS) find(service netip.Addr) (*entry, error) {
	var own *entry
	others := d.texts()
	if s, b, found := d.ours(service); found {
		own = &entry{place: s.String(), target: target(b), outdated: outdated(s.file, b), overUDP: !slices.Contains(corefile.Words(s.file.Text(b)), forceTCP)}
		others[s.String()] = s.file.Remove(b)
	}
	for _, at := range slices.Sorted(maps.Keys(others)) {
		if mentionsZone(others[at]) {
			return nil, fmt.Errorf("%s has a rule for %s that is not Causeway's, perhaps of another multi-cluster implementation: remove that rule, then run `causewayctl dns install`", at, Zone)
		}
	}
	return own, nil
}

func (d coreDNS) forward(service netip.Addr) (Change, error) {
	if s, b, found := d.ours(service); found {
		return edit(s.cm, s.key, s.file.Replace(b, serverBlock(b.Keys[0], service))), overwritten(s.cm)
	}
	if err := d.extensible(); err != nil {
		return Change{}, err
	}
	port, err := d.port()
	if err != nil {
		return Change{}, err
	}
	to := d.sources[0]
	if d.imports {
		if to, err = parseSource(d.custom, customKey); err != nil {
			return Change{}, err
		}
	}
	text, err := to.file.Append(serverBlock(Zone+port, service))
	if err != nil {
		return Change{}, fmt.Errorf("%s is not understood: %w; correct it", to, err)
	}
	return edit(to.cm, to.key, text), overwritten(to.cm)
}

// extensible refuses a configuration that one more server block might break. CoreDNS
// does not start if two blocks serve one zone, or listen on addresses that overlap.
func (d coreDNS) extensible() error {
	for _, s := range d.sources {
		for _, pattern := range s.file.Imports {
			if !d.imports || !isCustomImport(pattern) {
				return fmt.Errorf("%s imports %q, which does not come from a whole ConfigMap %s and may define %s already: %s", s, pattern, customName, Zone, byHand)
			}
		}
		for _, b := range s.file.Blocks {
			if keys := strings.Join(b.Keys, " "); strings.Contains(keys, "{") {
				return fmt.Errorf("%s, line %d: the zones %q depend on the environment of the pods: %s", s, b.Line, keys, byHand)
			}
		}
	}
	texts := d.texts()
	for _, at := range slices.Sorted(maps.Keys(texts)) {
		if slices.Contains(corefile.Words(texts[at]), "bind") {
			return fmt.Errorf("%s uses the bind plugin, so a new server block would listen on other addresses: %s, with the same bind line", at, byHand)
		}
	}
	return nil
}

// port is where the cluster's own zone is served, as ":53"; empty is the server's default.
func (d coreDNS) port() (string, error) {
	root := d.sources[0]
	ports := map[string]bool{}
	for _, b := range root.file.Blocks {
		if _, found := b.Directive("kubernetes"); !found {
			continue
		}
		for _, key := range b.Keys {
			if match := plainKey.FindStringSubmatch(key); match != nil {
				ports[match[2]] = true
			}
		}
	}
	if len(ports) != 1 {
		return "", fmt.Errorf("%s has the kubernetes plugin on %d ports, so it is unknown which one pods ask: %s", root, len(ports), byHand)
	}
	return slices.Collect(maps.Keys(ports))[0], nil
}

func (d coreDNS) loading() string {
	restart := "`kubectl --namespace kube-system rollout restart deployment/" + d.deployment.Name + "`"
	for _, b := range d.sources[0].file.Blocks {
		if _, found := b.Directive("reload"); found {
			return "CoreDNS loads a change within about two minutes, or at once after " + restart
		}
	}
	return "the Corefile has no reload plugin: CoreDNS loads a change only after " + restart
}

// removeBlock takes our block out of a ConfigMap of CoreDNS; nil if it has none.
func removeBlock(cm *corev1.ConfigMap, service netip.Addr) (*Change, error) {
	for _, key := range slices.Sorted(maps.Keys(cm.Data)) {
		if key != corefileKey && !strings.HasSuffix(key, ".server") {
			continue
		}
		s, err := parseSource(cm, key)
		if err != nil && strings.Contains(cm.Data[key], mark) {
			return nil, err
		}
		if b, found := ourBlock(s.file, service); found {
			change := edit(cm, key, s.file.Remove(b))
			return &change, nil
		}
	}
	return nil, nil
}
