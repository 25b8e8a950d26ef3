package release

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"helm.sh/helm/v4/pkg/action"
	chartcommon "helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/kube"
	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"helm.sh/helm/v4/pkg/storage/driver"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// Name is the name of the release.
	Name = "causeway"
	// Namespace is the only one that the chart installs into.
	Namespace = api.SystemNamespace
	// maxHistory is how many revisions are kept; it is helm's default.
	maxHistory = 10
	// ownCapability tells the chart that this package upgrades it, which is always on the client.
	ownCapability = api.GroupName + "/causewayctl"
)

// The helm command must own what this package writes, or a server-side apply of Helm 4 would conflict with every field.
// Helm's library has only this variable for that.
func init() { kube.ManagedFieldsManager = "helm" }

// ErrNotInstalled is returned for a cluster without the release.
var ErrNotInstalled = errors.New("this cluster has no Helm release " + Name + " in namespace " + Namespace)

// Release is what is installed.
type Release struct {
	// Version is the chart's appVersion.
	Version string
	// Values are those that were set, without the chart's defaults. They are from the last
	// revision that succeeded, or from the last attempt if none has or Flux owns the release.
	Values Values
	// Removing is true if an uninstall has begun and not ended.
	Removing bool

	chart *chart.Chart
	// effective are Values with the chart's defaults. Callers cannot modify them.
	effective Values
	// owner is nil unless Flux owns the release.
	owner *helmRelease
}

// Pinned returns Values with the repository of the images and the kind of the user's issuer, also where those are the
// defaults of the installed chart. Another chart's defaults then change neither.
func (r Release) Pinned() Values {
	pins := Values{}
	if repository := r.effective.Text("image.repository"); repository != "" {
		pins.Set("image.repository", repository)
	}
	if r.effective.Text("issuerRef.name") != "" {
		pins.Set("issuerRef.kind", r.effective.Text("issuerRef.kind"))
	}
	return pins.With(r.Values)
}

// Client manages the release in one cluster.
type Client struct {
	config  *rest.Config
	version string
}

// New returns a client that stamps the embedded chart with version, which is also the
// default tag of the images.
func New(config *rest.Config, version string) *Client {
	return &Client{config: rest.CopyConfig(config), version: version}
}

// helm returns a new configuration each time, because one remembers which kinds the API server had.
// storage is the namespace of the release's revisions.
func (c *Client) helm(storage string) (*action.Configuration, error) {
	getter, err := newRESTGetter(c.config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	cfg := quietConfiguration()
	if err := cfg.Init(getter, storage, "secret"); err != nil {
		return nil, fmt.Errorf("setting up Helm: %w", err)
	}
	return cfg, nil
}

// quietConfiguration has no log, in which Helm would repeat the errors that it returns.
func quietConfiguration() *action.Configuration {
	return action.NewConfiguration(action.ConfigurationSetLogger(slog.DiscardHandler))
}

// history returns the revisions, newest first, or ErrNotInstalled.
func history(cfg *action.Configuration, name string) ([]*helm.Release, error) {
	stored, err := cfg.Releases.History(name)
	switch {
	case errors.Is(err, driver.ErrReleaseNotFound), err == nil && len(stored) == 0:
		return nil, ErrNotInstalled
	case err != nil:
		return nil, fmt.Errorf("reading the Helm release: %w", err)
	}
	all := make([]*helm.Release, len(stored))
	for i, revision := range stored {
		var known bool
		if all[i], known = revision.(*helm.Release); !known {
			return nil, fmt.Errorf("the Helm release %s has the unknown format %T: use a newer causewayctl", name, revision)
		}
	}
	releaseutil.Reverse(all, releaseutil.SortByRevision)
	return all, nil
}

// Current returns the release, or ErrNotInstalled.
func (c *Client) Current(ctx context.Context) (Release, error) {
	owner, err := c.owner(ctx)
	if err != nil {
		return Release{}, err
	}
	if owner != nil {
		return c.appliedBy(owner)
	}
	cfg, err := c.helm(Namespace)
	if err != nil {
		return Release{}, err
	}
	all, err := history(cfg, Name)
	if err != nil {
		return Release{}, err
	}
	current := all[0]
	for _, revision := range all {
		if revision.Info.Status == common.StatusDeployed {
			current = revision
			break
		}
	}
	return newRelease(current, all[0]), nil
}

func newRelease(current, last *helm.Release) Release {
	status := last.Info.Status
	return Release{
		Version: current.Chart.AppVersion(), Values: Values{}.With(current.Config), chart: current.Chart, effective: effectiveValues(current),
		Removing: status == common.StatusUninstalling && !stoppedByHook(last) || status == common.StatusUninstalled,
	}
}

// Render returns the objects of the embedded chart as YAML, CRDs first and without hooks. It only
// reads the API server's version and API groups. The error lists every fault of the values.
func (c *Client) Render(ctx context.Context, values Values) (string, error) {
	ch, err := embedded(c.version)
	if err != nil {
		return "", err
	}
	install := action.NewInstall(quietConfiguration())
	install.ReleaseName, install.Namespace = Name, Namespace
	install.DryRunStrategy, install.IncludeCRDs = action.DryRunClient, true
	server, err := discovery.NewDiscoveryClientForConfig(c.config)
	if err != nil {
		return "", fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	if install.KubeVersion, install.APIVersions, err = capabilities(server); err != nil {
		return "", err
	}
	rendered, err := install.RunWithContext(ctx, ch, Values{}.With(values))
	if err != nil {
		return "", chartError{err}
	}
	return rendered.(*helm.Release).Manifest, nil
}

func capabilities(server discovery.DiscoveryInterface) (*chartcommon.KubeVersion, chartcommon.VersionSet, error) {
	version, err := server.ServerVersion()
	if err != nil {
		return nil, nil, fmt.Errorf("asking the API server for its version: %w", err)
	}
	apis, err := action.GetVersionSet(server)
	if err != nil {
		return nil, nil, fmt.Errorf("asking the API server for its kinds: %w", err)
	}
	return &chartcommon.KubeVersion{Version: version.GitVersion, Major: version.Major, Minor: version.Minor}, apis, nil
}

// chartError shows the chart's own list of faults without the place in the template that raised it.
type chartError struct{ error }

func (e chartError) Error() string {
	text := e.error.Error()
	if _, faults, found := strings.Cut(text, "faults.yaml"); found {
		if _, faults, found = strings.Cut(faults, "\n\n"); found {
			text = faults
		}
	}
	return strings.TrimSpace(text)
}

func (e chartError) Unwrap() error { return e.error }

// Apply installs the embedded chart, or upgrades to it, with exactly these values. The namespace
// and the CRDs must exist. It does not wait for the workloads.
func (c *Client) Apply(ctx context.Context, values Values) error {
	ch, err := embedded(c.version)
	if err != nil {
		return err
	}
	return c.apply(ctx, ch, values)
}

// Change overlays the release's values with changes, and keeps its chart and version. It does not
// wait for the workloads, and changes nothing if a dry run fails. Without a release it returns ErrNotInstalled.
func (c *Client) Change(ctx context.Context, changes Values) error {
	current, err := c.Current(ctx)
	if err != nil {
		return err
	}
	values := current.Values.With(changes)
	if !current.OwnedByFlux() {
		if err := c.dryRun(ctx, current.chart, values); err != nil {
			return err
		}
	}
	return c.apply(ctx, current.chart, values)
}

func (c *Client) apply(ctx context.Context, ch *chart.Chart, values Values) error {
	owner, err := c.owner(ctx)
	if err != nil {
		return err
	}
	if owner != nil {
		current, err := c.appliedBy(owner)
		if err != nil {
			return err
		}
		return current.CheckChange(ch.AppVersion(), values)
	}
	cfg, err := c.helm(Namespace)
	if err != nil {
		return err
	}
	values = Values{}.With(values)
	all, err := history(cfg, Name)
	switch {
	case errors.Is(err, ErrNotInstalled):
		install := action.NewInstall(cfg)
		install.ReleaseName, install.Namespace = Name, Namespace
		install.SkipCRDs, install.DisableHooks, install.DisableOpenAPIValidation = true, true, true
		install.ServerSideApply, install.WaitStrategy = false, kube.HookOnlyStrategy
		_, err = install.RunWithContext(ctx, ch, values)
	case err != nil:
		return err
	default:
		err = upgrade(ctx, cfg, all[0], ch, values)
	}
	if err != nil {
		return fmt.Errorf("applying the chart: %w", chartError{err})
	}
	return nil
}

func upgrade(ctx context.Context, cfg *action.Configuration, last *helm.Release, ch *chart.Chart, values Values) error {
	// Helm takes a pending revision for a lock, which a killed process never releases.
	if last.Info.Status.IsPending() || stoppedByHook(last) {
		last.SetStatus(common.StatusFailed, "Interrupted")
		if err := cfg.Releases.Update(last); err != nil {
			return fmt.Errorf("closing the interrupted revision %d: %w", last.Version, err)
		}
	}
	server, err := cfg.RESTClientGetter.ToDiscoveryClient() // Helm's REST mapper shares its cache
	if err != nil {
		return err
	}
	kubernetes, apis, err := capabilities(server)
	if err != nil {
		return err
	}
	cfg.Capabilities = &chartcommon.Capabilities{KubeVersion: *kubernetes, APIVersions: append(apis, ownCapability), HelmVersion: chartcommon.DefaultCapabilities.HelmVersion}
	up := action.NewUpgrade(cfg)
	up.Namespace, up.MaxHistory = Namespace, maxHistory
	up.ResetValues, up.DisableHooks = true, true
	// That validation reads the API server's whole schema, only to learn that the server validates by itself.
	up.DisableOpenAPIValidation = true
	// A server-side apply would fail on each field that kubectl or the helm command has set since.
	up.ServerSideApply, up.WaitStrategy = "false", kube.HookOnlyStrategy
	if _, err := up.RunWithContext(ctx, Name, ch, values); err != nil {
		return err
	}
	return squash(cfg)
}

// Uninstall deletes the release with its objects, if there is one. It does not wait until they are gone.
func (c *Client) Uninstall(ctx context.Context) error {
	switch current, err := c.Current(ctx); {
	case errors.Is(err, ErrNotInstalled):
		return nil
	case err != nil:
		return err
	case current.OwnedByFlux():
		return current.CheckRemoval()
	}
	cfg, err := c.helm(Namespace)
	if err != nil {
		return err
	}
	uninstall := action.NewUninstall(cfg)
	uninstall.DisableHooks, uninstall.DeletionPropagation = true, "background"
	uninstall.WaitStrategy = kube.HookOnlyStrategy
	if _, err := uninstall.Run(Name); err != nil {
		return fmt.Errorf("uninstalling the Helm release: %w", err)
	}
	return nil
}
