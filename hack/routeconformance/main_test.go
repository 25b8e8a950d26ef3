// Package routeconformance_test runs tests of Gateway API's conformance module against Causeway. Their code is
// unchanged, but their base manifests are adapted, so this is not a conformance run in Gateway API's sense.
//
// `make conformance-routes` builds it, and e2e/kind/internal/routes gives it two joined clusters and Traefik. It
// is a module of its own to keep the suite's dependencies out of Causeway's.
package routeconformance_test

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/conformance/utils/config"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
	"sigs.k8s.io/gateway-api/pkg/features"
)

var (
	consumerContext = flag.String("consumer", "", "the context in $KUBECONFIG of the cluster with the clients and routes")
	providerContext = flag.String("provider", "", "the context of another cluster of the federation")
	image           = flag.String("image", "", "an image with echo, client and echo-basic in /bin")
)

type cluster struct {
	client.Client
	name   string
	config *rest.Config
}

func connect(t *testing.T, name string) cluster {
	t.Helper()
	if name == "" {
		t.Fatal("run this with `make conformance-routes`")
	}
	cfg, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(),
		&clientcmd.ConfigOverrides{CurrentContext: name}).ClientConfig()
	require.NoError(t, err)
	cfg.QPS = -1
	kinds := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(scheme.AddToScheme, apiextensions.AddToScheme, gatewayapi.Install)
	require.NoError(t, builder.AddToScheme(kinds))
	c, err := client.New(cfg, client.Options{Scheme: kinds})
	require.NoError(t, err)
	return cluster{c, name, cfg}
}

// apply creates or updates objects.
func (c cluster) apply(t *testing.T, objects ...object) {
	t.Helper()
	for _, o := range objects {
		require.NoError(t, c.Apply(withoutCancel(t), client.ApplyConfigurationFromUnstructured(o.DeepCopy()), client.FieldOwner("routeconformance"), client.ForceOwnership))
	}
}

func (c cluster) delete(t *testing.T, objects ...object) {
	t.Helper()
	for _, o := range objects {
		require.NoError(t, client.IgnoreNotFound(c.Delete(withoutCancel(t), o)))
	}
}

// newSuite supports the features that the tests ask for, so it skips none of them.
func (c cluster) newSuite(t *testing.T, tests []suite.ConformanceTest, manifests fs.FS) *suite.ConformanceTestSuite {
	t.Helper()
	var supported []features.FeatureName
	for _, test := range tests {
		supported = slices.Concat(supported, test.Features)
	}
	clientset, err := kubernetes.NewForConfig(c.config)
	require.NoError(t, err)
	s, err := suite.NewConformanceTestSuite(suite.ConformanceOptions{
		ConfigurableOptions: suite.ConfigurableOptions{
			SupportedFeatures: supported, CleanupTestResources: true, DisableParallelTests: true, TimeoutConfig: config.DefaultTimeoutConfig(),
		},
		Client: c.Client, ClientOptions: client.Options{Scheme: c.Scheme(), Mapper: c.RESTMapper()},
		Clientset: clientset, RestConfig: rest.CopyConfig(c.config),
	})
	require.NoError(t, err)
	s.Applier.ManifestFS = []fs.FS{manifests}
	return s
}

// run runs tests, and prints how many have passed as a figure.
func run(t *testing.T, s *suite.ConformanceTestSuite, tests []suite.ConformanceTest, figure string) {
	t.Helper()
	passed := 0
	s.Hook = func(t *testing.T, _ suite.ConformanceTest, _ *suite.ConformanceTestSuite) {
		if t.Skipped() {
			t.Error("no test may be skipped")
		} else if !t.Failed() {
			passed++
		}
	}
	require.NoError(t, s.Run(t, tests))
	fmt.Printf("%s %d count\n", figure, passed)
}

// withoutCancel is a context for a test's cleanup too.
func withoutCancel(t *testing.T) context.Context { return context.WithoutCancel(t.Context()) }
