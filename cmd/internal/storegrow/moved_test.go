package storegrow_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// mountHints does the kubelet's work for the member's second volume, under root. It returns the path that the pod is told.
func (c *cluster) mountHints(ctx context.Context, root string) (string, error) {
	var set appsv1.StatefulSet
	if err := c.api.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: builtinstore.Name}, &set); err != nil {
		return "", err
	}
	var hints corev1.ConfigMap
	volume, container := set.Spec.Template.Spec.Volumes[1], set.Spec.Template.Spec.Containers[0]
	mount := container.VolumeMounts[slices.IndexFunc(container.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == volume.Name })]
	env := container.Env[slices.IndexFunc(container.Env, func(e corev1.EnvVar) bool { return e.Name == "CAUSEWAY_STORE_PEER_HINTS" })]
	err := client.IgnoreNotFound(c.api.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: volume.ConfigMap.Name}, &hints))
	for name, text := range hints.Data {
		dir := filepath.Join(root, mount.MountPath)
		err = errors.Join(err, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return filepath.Join(root, env.Value), err
}

// wake starts all of a cluster's processes, with the member on a volume that outlasts it.
func (c *cluster) wake(volume string, failed func(error)) (sleep func()) {
	c.startOperator()
	c.startGateway(0, true)
	c.startGateway(1, true)
	mounts := c.t.TempDir()
	stopMounting := run(c.t, func(ctx context.Context) { repeat(ctx, func() { _, _ = c.mountHints(ctx, mounts) }) })
	c.stopMember = run(c.t, func(ctx context.Context) {
		repeat(ctx, func() {
			cfg, err := c.memberConfig(ctx, volume, mounts)
			if err == nil {
				cfg.PeerHintsFile, err = c.mountHints(ctx, mounts)
			}
			if err != nil {
				return
			}
			if err := must(server.New(cfg, server.Deps{})).Run(ctx); err != nil {
				failed(err)
			}
		})
	})
	return func() {
		for _, stop := range []func(){c.stopOperator, c.stopMember, c.stopGateway[0], c.stopGateway[1], stopMounting} {
			stop()
		}
	}
}

func TestTheStoreHealsWhenAllClustersWakeAtNewAddresses(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	all := install(t, "us-east", "us-west", "eu-west")
	east, west, europe := all[0], all[1], all[2]
	east.startCertManager()
	volumes := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	var sleeps []func()
	for i, c := range all {
		sleeps = append(sleeps, c.wake(volumes[i], func(err error) { t.Log(err) }))
		if c != east {
			c.join(east)
		}
		c.await("the registration", func() bool { return controllertest.Registered(c.engine) })
	}
	if _, err := grow(t, all, ""); err != nil {
		t.Fatal(err)
	}
	for _, c := range all {
		c.await("three voters", func() bool { return len(c.status().Voters()) == 3 })
	}
	for _, sleep := range sleeps {
		sleep()
	}

	t.Log("One cluster has unknown addresses, and the other two have each other's.")
	east.gateways, west.gateways, europe.gateways = [2]string{testport.Reserve(t), testport.Reserve(t)}, europe.gateways, west.gateways
	for _, c := range all {
		var seeds []any
		for _, other := range all {
			if other != c {
				seeds = append(seeds, map[string]any{"cluster": string(other.name), "addresses": []any{other.gateways[0]}})
			}
		}
		values := release.Values{"seeds": seeds}
		values.Set("gateway.expose.addresses", []any{c.gateways[0], c.gateways[1]})
		if err := c.Release.Change(t.Context(), values); err != nil {
			t.Fatal(err)
		}
	}
	for i, c := range all {
		c.wake(volumes[i], func(err error) { t.Errorf("the member in %s: %v", c.name, err) })
	}
	for i, c := range all {
		c.write("moved", all[(i+1)%len(all)])
	}
	root := east.asRoot()
	for _, c := range all {
		want := slices.Sorted(slices.Values([]string{"https://" + c.gateways[0], "https://" + c.gateways[1]}))
		east.await("the new addresses of "+string(c.name), func() bool {
			members, _ := root.Membership(t.Context())
			member, _ := members.Named(string(c.name))
			return slices.Equal(member.URLs, want)
		})
	}
}
