//go:build e2ekind

// Package routes_test joins two kind clusters, starts Traefik in one, and runs hack/routeconformance against them.
package routes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

// The names differ from those of the other suites, whose kept clusters a run would otherwise replace.
const (
	consumer = "routes-consumer"
	provider = "routes-provider"
	image    = kind.Prefix + "e2e/echo:test"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func command(ctx context.Context, name string, args ...string) error {
	if text, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w\n%s", name, args, err, text)
	}
	return nil
}

func TestRoutes(t *testing.T) {
	bin, out := os.Getenv("E2E_BIN"), os.Getenv("E2E_OUT")
	if bin == "" || out == "" {
		t.Fatal("E2E_BIN and E2E_OUT are not set: run this with `make conformance-routes`")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	must(t, errors.Join(kind.Prerequisites(ctx), os.RemoveAll(out), os.MkdirAll(out, 0o750)))
	lab, err := kind.New(ctx, kind.Config{
		Clusters: []string{consumer, provider}, NodeImage: os.Getenv("KIND_NODE_IMAGE"), KindConfig: os.Getenv("KIND_CONFIG"), Dir: out,
	})
	t.Cleanup(func() { tearDown(t, lab, out) })
	must(t, err)
	must(t, loadImages(ctx, lab, bin, out))
	must(t, lab.InstallCertManager(ctx, bin))
	_, err = lab.Kubectl(ctx, consumer, "apply", "--server-side", "-f", os.Getenv("E2E_GATEWAY_API"))
	must(t, err)
	var group errgroup.Group
	group.Go(func() error { return federate(ctx, lab) })
	group.Go(func() error { return startTraefik(ctx, lab, filepath.Join(bin, "traefik", "bin", "traefik")) })
	must(t, group.Wait())

	suite := exec.CommandContext(t.Context(), filepath.Join(bin, "routeconformance", "suite.test"),
		"-test.v", "-test.timeout=40m", "-test.run="+os.Getenv("E2E_RUN"), "-consumer", consumer, "-provider", provider, "-image", image)
	suite.Env, suite.Stdout, suite.Stderr = append(os.Environ(), "KUBECONFIG="+lab.Kubeconfig), os.Stdout, os.Stderr
	must(t, suite.Run())
}

func tearDown(t *testing.T, lab *kind.Lab, out string) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	if t.Failed() {
		lab.Collect(ctx, filepath.Join(out, "artifacts"))
	}
	if os.Getenv("E2E_KEEP") == "" {
		must(t, lab.Delete(ctx))
	}
}

func loadImages(ctx context.Context, lab *kind.Lab, bin, out string) error {
	if _, err := kind.BuildTestImages(ctx, bin, out); err != nil {
		return err
	}
	echo := filepath.Join(out, "echo.tar")
	if err := command(ctx, "docker", "build", "--quiet", "--tag", image, "--file", "../../../../hack/routeconformance/Dockerfile", filepath.Join(bin, "routeconformance", "image")); err != nil {
		return err
	}
	if err := command(ctx, "docker", "save", "--output", echo, image); err != nil {
		return err
	}
	return lab.Load(ctx, echo, filepath.Join(out, "cert-manager.tar"),
		filepath.Join(bin, "images", "causeway-operator-amd64.tar"), filepath.Join(bin, "images", "causeway-gateway-amd64.tar"))
}

func federate(ctx context.Context, lab *kind.Lab) error {
	install := []string{"--expose", "NodePort", "--image-repository", "causeway", "--image-tag", os.Getenv("IMAGE_TAG")}
	if err := lab.SupplyVolume(ctx, provider); err != nil {
		return err
	}
	if _, err := lab.Ctl(ctx, provider, "", append([]string{"init", "--federation", "demo", "--region", provider}, install...)...); err != nil {
		return err
	}
	token, err := lab.Ctl(ctx, provider, "", "token", "create", "--cluster", consumer, "--region", consumer)
	if err != nil {
		return err
	}
	_, err = lab.Ctl(ctx, consumer, token, append([]string{"join", "-", "--region", consumer}, install...)...)
	return err
}

// startTraefik opens the ports from 8000 on, which hack/routeconformance gives to a Gateway's listeners.
func startTraefik(ctx context.Context, lab *kind.Lab, program string) error {
	const objects = `apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik, namespace: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: traefik, namespace: shop}]
`
	if _, err := lab.Apply(ctx, consumer, objects, "apply", "-f", "-"); err != nil {
		return err
	}
	args := []string{"--global.checkNewVersion=false", "--providers.kubernetesGateway.namespaces=shop", "--providers.providersThrottleDuration=100ms"}
	for port := 8000; port <= 8008; port++ {
		args = append(args, fmt.Sprintf("--entryPoints.port%[1]d.address=:%[1]d", port))
	}
	return lab.StartProgram(ctx, consumer, "traefik", program, 8000, args...)
}
