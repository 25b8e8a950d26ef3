package kind

import (
	"cmp"
	"context"
	"debug/elf"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// Pod is a pod that runs `app serve`, and is also a client for Probe.
type Pod struct {
	// Name is also its hostname under a headless Service of the name App.
	Name string
	// App is the value of its label "app".
	App string
	// Port has the name "http". The default is 8080.
	Port int
	// NeverReady points its readiness probe at a port where nothing listens.
	NeverReady bool
	// Linger is how long it goes on serving when it is deleted.
	Linger time.Duration
	// Sick makes it answer every request with 503, though it is ready.
	Sick bool
	// Mirror makes it answer every request with that request's head, its lines joined by " | ".
	Mirror bool
	// Node is the node that it must run on; empty is any.
	Node string
}

// small is restricted with a smaller request: a node of two cores has about 250m left for the pods of a test.
func small() string { return strings.Replace(restricted, "cpu: 100m", "cpu: 25m", 1) }

func (p Pod) manifest(cluster string) string {
	port := cmp.Or(p.Port, 8080)
	probed := port
	if p.NeverReady {
		probed++
	}
	spec := strings.Replace(small(), "terminationGracePeriodSeconds: 2", fmt.Sprintf("terminationGracePeriodSeconds: %.0f", p.Linger.Seconds()+2), 1)
	node := "" // an empty nodeName would make a second apply take the pod off its node, which is refused
	if p.Node != "" {
		node = fmt.Sprintf("      nodeName: %q\n", p.Node)
	}
	return fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, labels: {app: %[2]s}}
spec:%[3]s
        image: %[4]s
        args: [serve, -listen, ":%[5]d", -linger, %[6]s, -sick=%[9]t, -mirror=%[10]t]
        ports: [{name: http, containerPort: %[5]d}]
        readinessProbe: {tcpSocket: {port: %[7]d}, periodSeconds: 2}
        env: [{name: CLUSTER, value: %[8]s}, {name: POD_NAME, value: %[1]s}]
      hostname: %[1]s
      subdomain: %[2]s
%[11]s`, p.Name, p.App, spec, tag("app"), port, p.Linger, probed, cluster, p.Sick, p.Mirror, node)
}

// StartPods creates pods and waits until each is ready, or running if it is NeverReady.
func (l *Lab) StartPods(ctx context.Context, cluster, namespace string, pods ...Pod) error {
	var manifests strings.Builder
	for _, pod := range pods {
		manifests.WriteString(pod.manifest(cluster))
	}
	// The default ServiceAccount of a new namespace may not be there yet.
	err := Await(ctx, "creating pods in "+cluster, func(ctx context.Context) error {
		_, err := l.Apply(ctx, cluster, manifests.String(), "--namespace", namespace, "apply", "-f", "-")
		return err
	})
	if err != nil {
		return err
	}
	for _, pod := range pods {
		state := "--for=condition=Ready"
		if pod.NeverReady {
			state = "--for=jsonpath={.status.phase}=Running"
		}
		if _, err := l.Kubectl(ctx, cluster, "--namespace", namespace, "wait", "pod/"+pod.Name, state, "--timeout=60s"); err != nil {
			return err
		}
	}
	return nil
}

// Probe runs one of app's clients (get, dial, lookup, srv) in a Pod, and returns a line for each attempt.
func (l *Lab) Probe(ctx context.Context, cluster, namespace, pod string, args ...string) ([]string, error) {
	text, err := l.Kubectl(ctx, cluster, append([]string{"--namespace", namespace, "exec", pod, "--", "/app"}, args...)...)
	return strings.Split(strings.TrimSpace(text), "\n"), err
}

// StartEtcd creates the StatefulSet "etcd" with one member, named after its cluster,
// and does not wait for it. hosts has the DNS name of the member in each cluster.
func (l *Lab) StartEtcd(ctx context.Context, cluster, namespace, bin string, hosts map[string]string) error {
	if err := l.loadProgram(ctx, cluster, "etcd", filepath.Join(bin, "etcd")); err != nil {
		return err
	}
	var members []string
	for name, host := range hosts {
		members = append(members, name+"=http://"+host+":2380")
	}
	text := fmt.Sprintf(`apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd}
spec:
  serviceName: etcd
  selector: {matchLabels: {app: etcd}}
  template:
    metadata: {labels: {app: etcd}}
    spec:%[1]s
        image: %[2]s
        args:
        - --name=%[3]s
        - --data-dir=/data/etcd
        - --listen-client-urls=http://0.0.0.0:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --advertise-client-urls=http://%[4]s:2379
        - --initial-advertise-peer-urls=http://%[4]s:2380
        - --initial-cluster=%[5]s
        readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
`, small(), tag("etcd"), cluster, hosts[cluster], strings.Join(members, ","))
	_, err := l.Apply(ctx, cluster, text, "--namespace", namespace, "apply", "-f", "-")
	return err
}

// StartProgram runs a program of this machine, unmodified, as a Deployment in the namespace shop of one
// cluster. It has the ServiceAccount of its name, and the ConfigMap of its name, if there is one, in /config.
func (l *Lab) StartProgram(ctx context.Context, cluster, name, path string, readyPort int, args ...string) error {
	if err := l.loadProgram(ctx, cluster, name, path); err != nil {
		return err
	}
	list, err := json.Marshal(args)
	if err != nil {
		return err
	}
	_, err = l.startClient(ctx, cluster, name, fmt.Sprintf(`%[1]s
        image: %[2]s
        args: %[3]s
        readinessProbe: {tcpSocket: {port: %[4]d}, periodSeconds: 1}
        volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: %[5]s, optional: true}}]
      serviceAccountName: %[5]s
      nodeName: %[6]s`, small(), tag(name), list, readyPort, name, Node(cluster)))
	return err
}

// StandIn gives a cluster an image of Docker Hub's name that holds a program of this machine, so that a sample needs no registry.
func (l *Lab) StandIn(ctx context.Context, cluster, image, path string) error {
	name := filepath.Base(path)
	if err := l.loadProgram(ctx, cluster, name, path); err != nil {
		return err
	}
	_, err := l.Exec(ctx, cluster, "ctr", "--namespace", "k8s.io", "images", "tag", "--force", "docker.io/"+tag(name), "docker.io/"+image)
	return err
}

// loadProgram builds the image of a program, and loads it into a cluster's first node.
func (l *Lab) loadProgram(ctx context.Context, cluster, name, path string) error {
	image := testImage{name: name, files: map[string]string{"/" + name: path}, entrypoint: []string{"/" + name}, user: "65532"}
	libraries, _ := sharedLibraries(ctx, path) // ldd fails for a static program, which has none
	loader, err := interpreter(path)
	if err != nil {
		return err
	}
	for _, file := range append(libraries, loader...) {
		image.files[file] = file
	}
	return l.loadImage(ctx, cluster, image)
}

// loadImage builds an image, and loads it into a cluster's first node.
func (l *Lab) loadImage(ctx context.Context, cluster string, image testImage) error {
	if err := image.build(ctx, filepath.Join(l.cfg.Dir, image.name)); err != nil {
		return fmt.Errorf("building image %s: %w", image.name, err)
	}
	_, err := run(ctx, nil, "kind", "load", "docker-image", tag(image.name), "--name", Prefix+cluster, "--nodes", Node(cluster))
	return err
}

// interpreter returns a program's loader, if it has one. ldd does not name it for a program without libraries.
func interpreter(path string) ([]string, error) {
	program, err := elf.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = program.Close() }()
	section := program.Section(".interp")
	if section == nil {
		return nil, nil
	}
	name, err := section.Data()
	return []string{strings.TrimRight(string(name), "\x00")}, err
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

// StartDig runs a pod in which dig asks a server over UDP five times a second.
func (l *Lab) StartDig(ctx context.Context, cluster, name, server, bin string) (*Load, error) {
	image, err := digImage(ctx, bin)
	if err != nil {
		return nil, err
	}
	if err := l.loadImage(ctx, cluster, image); err != nil {
		return nil, err
	}
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [repeat, -every, 200ms, "%s"]`, small(), tag("dig"), strings.Join(digArgs(server, "+notcp"), `", "`)))
}

// StartPayments runs the server that docs/reference/access.md#encryption-up-to-the-pod asks for, and waits until it is ready.
func (l *Lab) StartPayments(ctx context.Context, cluster string) error {
	text := fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata: {name: payments, namespace: shop, labels: {app: payments}}
spec:%s
        image: %s
        args: [serve, -listen, ":8443", -mutual-tls, /tls]
        readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}
        env: [{name: CLUSTER, value: %s}, {name: POD_NAME, value: payments}]
        volumeMounts: [{name: tls, mountPath: /tls}]
      volumes:
      - name: tls
        projected:
          sources:
          - secret: {name: payments, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
          - configMap: {name: shop-trust}
`, small(), tag("app"), cluster)
	if _, err := l.Apply(ctx, cluster, text, "apply", "-f", "-"); err != nil {
		return err
	}
	_, err := l.Kubectl(ctx, cluster, "--namespace", "shop", "wait", "pod/payments", "--for=condition=Ready", "--timeout=60s")
	return err
}
