package kind

import (
	"context"
	"debug/elf"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
)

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
	if err := image.build(ctx, filepath.Join(l.cfg.Dir, name)); err != nil {
		return fmt.Errorf("building image %s: %w", name, err)
	}
	_, err = run(ctx, nil, "kind", "load", "docker-image", tag(name), "--name", Prefix+cluster, "--nodes", Node(cluster))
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
