package kind

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// digImage is an unmodified dig, and app to run it on a schedule.
func digImage(ctx context.Context, bin string) (testImage, error) {
	dig, err := exec.LookPath("dig")
	if err != nil {
		return testImage{}, fmt.Errorf("dig is needed for the image of the DNS client: apt-get install bind9-dnsutils: %w", err)
	}
	libraries, err := sharedLibraries(ctx, dig)
	if err != nil {
		return testImage{}, err
	}
	files := map[string]string{"/usr/bin/dig": dig, "/app": filepath.Join(bin, "e2e-app")}
	for _, file := range libraries {
		files[file] = file
	}
	return testImage{name: "dig", files: files, entrypoint: []string{"/app"}, user: "65532"}, nil
}

// StartNameServer runs the pod "dns", and waits until it is ready. On port 5353 it answers each TXT
// query with "<cluster>/dns".
func (l *Lab) StartNameServer(ctx context.Context, cluster, namespace string) error {
	text := fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata: {name: dns, labels: {app: dns}}
spec:%s
        image: %s
        args: [nameserver]
        env: [{name: CLUSTER, value: %s}]
        readinessProbe: {tcpSocket: {port: 5353}, periodSeconds: 1}
`, small(), tag("app"), cluster)
	// The default ServiceAccount of a new namespace may not be there yet.
	err := Await(ctx, "creating the name server in "+cluster, func(ctx context.Context) error {
		_, err := l.Apply(ctx, cluster, text, "--namespace", namespace, "apply", "-f", "-")
		return err
	})
	if err != nil {
		return err
	}
	_, err = l.Kubectl(ctx, cluster, "--namespace", namespace, "wait", "pod/dns", "--for=condition=Ready", "--timeout=60s")
	return err
}

// digArgs ask a server once. transport is +notcp or +tcp.
func digArgs(server, transport string) []string {
	return []string{"/usr/bin/dig", "+short", "+time=2", "+tries=1", transport, "@" + server, "region.test", "TXT"}
}

// StartDig runs a pod in which dig asks a server over UDP five times a second.
func (l *Lab) StartDig(ctx context.Context, cluster, name, server string) (*Load, error) {
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [repeat, -every, 200ms, "%s"]`, small(), tag("dig"), strings.Join(digArgs(server, "+notcp"), `", "`)))
}

// DigOverTCP asks a server once from the pod of StartDig, and returns the answer.
func (d *Load) DigOverTCP(ctx context.Context, server string) (string, error) {
	args := append([]string{"--namespace", "shop", "exec", "deployment/" + d.name, "--"}, digArgs(server, "+tcp")...)
	out, err := d.lab.Kubectl(ctx, d.cluster, args...)
	return strings.Trim(out, "\"\n"), err
}
