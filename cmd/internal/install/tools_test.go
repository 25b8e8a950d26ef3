//go:build upgrades

package install_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	root       = "../../.."
	repository = "registry.example.org/mine"
)

// build is a version of Causeway, as `make upgrade-test` has left it.
type build struct {
	// tree has the version's config and docs.
	tree, causewayctl, operator string
	// tag is that of the images, where a tool needs one.
	tag string
}

var (
	latestRelease = build{root + "/bin/previous-installer", root + "/bin/previous-installer/causewayctl", root + "/bin/previous/causeway-operator", "previous"}
	thisBuild     = build{root, root + "/bin/causewayctl", root + "/bin/causeway-operator", "next"}
)

// tool runs the commands that the manual gives for one way to install Causeway.
type tool interface {
	fmt.Stringer
	// install installs the latest release.
	install(c *cluster) error
	// upgrade goes to this build, and sets chart values.
	upgrade(c *cluster, settings ...string) error
	rollBack(c *cluster) error
	uninstall(c *cluster) error
}

// run runs a program as the cluster's administrator. The error has its output.
func (c *cluster) run(program string, args ...string) error {
	ctx, cancel := context.WithTimeout(c.Context(), hangAfter)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+adminKubeconfig, "HOME="+filepath.Dir(adminKubeconfig))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

func setFlags(settings []string) (flags []string) {
	for _, setting := range settings {
		flags = append(flags, "--set", setting)
	}
	return flags
}

type causewayctl struct{}

func (causewayctl) String() string { return "causewayctl" }

func (causewayctl) install(c *cluster) error {
	return c.run(latestRelease.causewayctl, "init", "--federation", "prod", "--cluster", "us-east", "--image-repository", repository, "--dns", "skip")
}

func (causewayctl) upgrade(c *cluster, settings ...string) error {
	return c.run(thisBuild.causewayctl, append([]string{"upgrade", "--image-tag", thisBuild.tag}, setFlags(settings)...)...)
}

func (causewayctl) rollBack(c *cluster) error {
	return c.run(latestRelease.causewayctl, "upgrade", "--force")
}

func (causewayctl) uninstall(c *cluster) error { return c.run(thisBuild.causewayctl, "leave") }

type helmCommand struct{ name, program string }

var (
	helm3 = helmCommand{"Helm 3", root + "/bin/helm"}
	helm4 = helmCommand{"Helm 4", root + "/bin/gitops/bin/helm"}
)

func (h helmCommand) String() string { return h.name }

func (h helmCommand) run(c *cluster, verb string, args ...string) error {
	return c.run(h.program, append([]string{verb, "causeway", "--namespace", "causeway-system"}, args...)...)
}

func (h helmCommand) install(c *cluster) error {
	return h.run(c, "install", latestRelease.tree+"/config/chart", "--create-namespace", "--set-string", "image.tag="+latestRelease.tag, "--set",
		"image.repository="+repository+",federation.name=prod,cluster.name=us-east,cluster.region=us-east,trustDomain=example.org,issuer.create=true,store.enabled=true")
}

func (h helmCommand) upgrade(c *cluster, settings ...string) error {
	return h.run(c, "upgrade", append([]string{thisBuild.tree + "/config/chart", "--reuse-values", "--set-string", "image.tag=" + thisBuild.tag}, setFlags(settings)...)...)
}

func (h helmCommand) rollBack(c *cluster) error  { return h.run(c, "rollback") }
func (h helmCommand) uninstall(c *cluster) error { return h.run(c, "uninstall") }

type kustomize struct{}

func (kustomize) String() string { return "kustomize" }

// apply applies the overlay of a version's manual, with an image tag.
func (kustomize) apply(c *cluster, of build, tag string) error {
	page, err := os.ReadFile(of.tree + "/docs/guide/helm.md")
	c.must(err)
	dir := c.TempDir()
	bases, err := filepath.Abs(of.tree + "/config/default")
	c.must(err)
	bases, err = filepath.Rel(dir, bases) // kustomize takes no absolute path
	c.must(err)
	images := strings.NewReplacer("$IMAGE_REPOSITORY", repository, "$IMAGE_TAG", tag).Replace(regexp.MustCompile(`images:\n(- .*\n)+`).FindString(string(page)))
	c.must(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("resources: ["+bases+"]\n"+images), 0o600))
	return c.run(kubectl(), "apply", "--server-side", "--force-conflicts", "-k", dir)
}

func (k kustomize) install(c *cluster) error { return k.apply(c, latestRelease, latestRelease.tag) }

func (k kustomize) upgrade(c *cluster, _ ...string) error {
	if err := c.run(thisBuild.causewayctl, "upgrade", "--dry-run"); err != nil {
		return err
	}
	return k.apply(c, thisBuild, thisBuild.tag)
}

func (k kustomize) rollBack(c *cluster) error { return k.apply(c, thisBuild, latestRelease.tag) }

func (kustomize) uninstall(c *cluster) error {
	if err := c.run(thisBuild.causewayctl, "uninstall"); err != nil {
		return err
	}
	for _, part := range []string{"dns", "gateway", "operator", "rbac"} {
		if err := c.run(kubectl(), "delete", "-k", thisBuild.tree+"/config/"+part, "--ignore-not-found"); err != nil {
			return err
		}
	}
	return nil
}

// kubectl is the one that `make assets` has fetched, unless it has found one on PATH.
func kubectl() string {
	if path, err := exec.LookPath(root + "/bin/kubectl"); err == nil {
		return path
	}
	return "kubectl"
}
