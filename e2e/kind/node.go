package kind

import (
	"context"
	"errors"
	"strings"
)

// nodeAddress is where the other clusters reach a cluster's node.
func nodeAddress(ctx context.Context, cluster string) (string, error) {
	text, err := run(ctx, nil, "docker", "inspect", "--format", "{{.NetworkSettings.Networks."+network+".IPAddress}}", Node(cluster))
	return strings.TrimSpace(text), err
}

// SetFirewall makes a cluster's node drop every connection that another cluster begins, or stop doing
// so. Its own connections, and those of the machine to its API server, pass.
func (l *Lab) SetFirewall(ctx context.Context, cluster string, on bool) error {
	for _, other := range l.cfg.Clusters {
		if other == cluster {
			continue
		}
		source, err := nodeAddress(ctx, other)
		if err != nil {
			return err
		}
		iptables := func(verb string) error {
			_, err := l.Exec(ctx, cluster, "iptables", "--wait", "--table", "mangle", verb, "PREROUTING",
				"--source", source, "--match", "conntrack", "--ctstate", "NEW", "--jump", "DROP")
			return err
		}
		switch there := iptables("--check") == nil; {
		case on && !there:
			err = iptables("--insert")
		case !on && there:
			err = iptables("--delete")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Reaches reports whether one cluster's node can connect to the API server of another within 2 s.
func (l *Lab) Reaches(ctx context.Context, from, to string) (bool, error) {
	address, err := nodeAddress(ctx, to)
	if err != nil {
		return false, err
	}
	status, err := l.Exec(ctx, from, "bash", "-c", `timeout 2 bash -c ": </dev/tcp/$0/6443"; echo $?`, address)
	status = strings.TrimSpace(status)
	if err == nil && status != "0" && status != "124" {
		err = errors.New("the probe neither connected nor timed out: status " + status)
	}
	return status == "0", err
}

// SupplyVolume gives a cluster an empty PersistentVolume without a class, in a directory of its node.
// A cluster with a default StorageClass does not use it.
func (l *Lab) SupplyVolume(ctx context.Context, cluster string) error {
	return l.SupplyNamedVolume(ctx, cluster, "e2e-store")
}

// SupplyNamedVolume is SupplyVolume for a further claim.
func (l *Lab) SupplyNamedVolume(ctx context.Context, cluster, name string) error {
	dir := "/var/" + name
	if _, err := l.Kubectl(ctx, cluster, "delete", "persistentvolume", name, "--ignore-not-found"); err != nil {
		return err
	}
	// fsGroup does not apply to a hostPath.
	if _, err := l.Exec(ctx, cluster, "sh", "-c", `rm -rf "$0" && install -d -o 65532 -g 65532 "$0"`, dir); err != nil {
		return err
	}
	_, err := l.Apply(ctx, cluster, `apiVersion: v1
kind: PersistentVolume
metadata: {name: `+name+`}
spec: {capacity: {storage: 4Gi}, accessModes: [ReadWriteOnce], hostPath: {path: `+dir+`}}
`, "apply", "-f", "-")
	return err
}
