package release

import (
	"context"
	"fmt"
	"net/http"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/storage"
	"helm.sh/helm/v4/pkg/storage/driver"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DryRun sends the API server every request with which Apply would upgrade the release, as a dry run. The release
// must exist, and must not be Flux's.
func (c *Client) DryRun(ctx context.Context, values Values) error {
	ch, err := embedded(c.version)
	if err != nil {
		return err
	}
	return c.dryRun(ctx, ch, values)
}

// dryRun is a real upgrade of a copy of the revisions. Helm's own dry run only renders the chart.
func (c *Client) dryRun(ctx context.Context, ch *chart.Chart, values Values) error {
	trial := New(c.config, c.version)
	trial.config.Wrap(func(next http.RoundTripper) http.RoundTripper { return dryRunTransport{next} })
	cfg, err := trial.helm(Namespace)
	if err != nil {
		return err
	}
	all, err := history(cfg, Name)
	if err != nil {
		return err
	}
	cfg.Releases = storage.Init(driver.NewMemory())
	for _, revision := range all {
		if err := cfg.Releases.Create(revision); err != nil {
			return fmt.Errorf("copying revision %d: %w", revision.Version, err)
		}
	}
	if err := upgrade(ctx, cfg, all[0], ch, Values{}.With(values)); err != nil {
		return fmt.Errorf("a dry run of the chart has failed; correct what it names: %w", chartError{err})
	}
	return nil
}

// dryRunTransport makes the API server validate and admit each write without storing it.
type dryRunTransport struct{ next http.RoundTripper }

func (t dryRunTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method == http.MethodGet {
		return t.next.RoundTrip(request)
	}
	request = request.Clone(request.Context())
	query := request.URL.Query()
	query.Set("dryRun", metav1.DryRunAll)
	request.URL.RawQuery = query.Encode()
	if request.Method == http.MethodDelete { // the API server ignores the query of a deletion that has options in its body
		request.Body, request.GetBody, request.ContentLength = http.NoBody, nil, 0
	}
	return t.next.RoundTrip(request)
}
