package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/Masterminds/semver/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation/version"
)

const (
	operatorName     = "causeway-operator"
	labelVersion     = "app.kubernetes.io/version"
	labelManagedBy   = "app.kubernetes.io/managed-by"
	annotationSchema = "federation.causeway.dev/schema"
)

// Installed is what a cluster runs. The zero value is a cluster without Causeway.
type Installed struct {
	// release is nil for a build that is neither tagged nor a release.
	release *semver.Version
	// orEarlier says that release is only an upper bound.
	orEarlier bool
	// pending says that the cluster has yet to take the step from the latest release.
	pending   bool
	schema    int
	namespace string
	// byOverlay says that a kustomize overlay names the images. causeway-install.yaml has none, and never pulls.
	byOverlay bool
}

// ReadInstalled finds the release of the operators' Deployment. A user may give images and charts any name, so
// the schema annotation decides where neither names a release.
func ReadInstalled(ctx context.Context, kube client.Reader, namespace string) (Installed, error) {
	var operators appsv1.Deployment
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: operatorName}, &operators); err != nil {
		if client.IgnoreNotFound(err) == nil {
			return Installed{}, nil
		}
		return Installed{}, fmt.Errorf("reading the installed version: %w", err)
	}
	pod := operators.Spec.Template
	schema, _ := strconv.Atoi(pod.Annotations[annotationSchema]) // the first releases have none
	out := Installed{release: numbered(operators.Labels[labelVersion]), pending: schema <= version.Latest().Schema, schema: schema, namespace: namespace}
	for _, container := range pod.Spec.Containers {
		out.byOverlay = out.byOverlay || operators.Labels[labelManagedBy] == "kustomize" && container.ImagePullPolicy != corev1.PullNever
		image, _, _ := strings.Cut(container.Image, "@")
		_, tag, _ := strings.Cut(image, operatorName+":")
		if r, known := version.AtCommit(tag); known {
			out.release, out.pending = semver.MustParse(r.Number), true
		}
	}
	for _, r := range slices.Backward(version.Releases()) {
		if out.release == nil && r.Schema == schema {
			out.release, out.orEarlier = semver.MustParse(r.Number), schema == 0
		}
	}
	return out, nil
}

// numbered returns the release that a tag or a commit is or follows; nil if it names none.
func numbered(name string) *semver.Version {
	if r, known := version.AtCommit(name); known {
		return semver.MustParse(r.Number)
	}
	v, err := semver.StrictNewVersion(version.Semantic(name))
	if err != nil || v.Major()+v.Minor()+v.Patch() == 0 {
		return nil
	}
	return semver.New(v.Major(), v.Minor(), v.Patch(), "", "")
}

// Older says whether a version is known to precede another.
func Older(name, than string) bool {
	a, b := numbered(name), numbered(than)
	return a != nil && b != nil && a.LessThan(b)
}

// NewerThan says whether the cluster runs a later release than the version of this program.
func (i Installed) NewerThan(own string) bool {
	return i.schema > version.Latest().Schema+1 || i.release != nil && !i.orEarlier && Older(own, i.release.String())
}

// CheckStep refuses to go from the installed release to the version of this program, unless the two work together.
func CheckStep(from Installed, own string) error {
	if from.NewerThan(own) {
		return fmt.Errorf("a later release is installed, and this program is the older %s: use the program of the installed release", own)
	}
	if from.release == nil {
		return nil
	}
	to := numbered(own)
	for _, r := range version.Releases() {
		between := semver.MustParse(r.Number)
		if !between.GreaterThan(from.release) || to != nil && !between.LessThan(to) {
			continue
		}
		installed, first := from.release.String(), fmt.Sprintf("upgrade to %s (commit %.8s) first", r.Number, r.Commit)
		if from.orEarlier {
			installed += " or earlier"
			first = fmt.Sprintf("find the release with `causewayctl version --all`, and upgrade to each in turn through %s (commit %.8s)", r.Number, r.Commit)
		}
		return fmt.Errorf("going from %s to %s skips a release, and only consecutive releases work together: %s", installed, own, first)
	}
	return nil
}
