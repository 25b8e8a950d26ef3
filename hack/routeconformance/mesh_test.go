package routeconformance_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/gateway-api/conformance"
	meshtests "sigs.k8s.io/gateway-api/conformance/tests/mesh"
	"sigs.k8s.io/gateway-api/conformance/utils/kubernetes"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// meshTests are all but MeshConsumerRoute: Causeway does not route by the caller's namespace.
func meshTests(t *testing.T) []suite.ConformanceTest {
	t.Helper()
	tests := slices.DeleteFunc(slices.Clone(meshtests.MeshConformanceTests), func(test suite.ConformanceTest) bool {
		return test.ShortName == meshtests.MeshConsumerRoute.ShortName
	})
	require.Len(t, tests, 21)
	return tests
}

// meshBase returns the namespace, Deployments and Services of the tests, with the stand-in echo program.
func meshBase(t *testing.T, c cluster) (workloads, services []object) {
	t.Helper()
	for _, o := range upstream(t, "mesh/manifests.yaml") {
		switch {
		case o.GetName() == suite.MeshConsumerNamespace || o.GetNamespace() == suite.MeshConsumerNamespace:
		case o.GetKind() == "Service":
			declareProtocol(o, 7070, "kubernetes.io/h2c")
			services = append(services, o)
		case o.GetKind() == "Deployment":
			runProgram(o, "echo", c)
			fallthrough
		default:
			workloads = append(workloads, o)
		}
	}
	return workloads, services
}

func TestMesh(t *testing.T) {
	consumer, provider := connect(t, *consumerContext), connect(t, *providerContext)
	var localExports, remoteExports []object
	workloads, services := meshBase(t, provider)
	provider.apply(t, slices.Concat(workloads, services)...)
	workloads, services = meshBase(t, consumer)
	consumer.apply(t, workloads...)
	for _, service := range services {
		consumer.apply(t, bound(service)...)
		localExports, remoteExports = append(localExports, export(t, service, true)), append(remoteExports, export(t, service, false))
	}
	reference := newTraefik(t, consumer)

	t.Run("Local", func(t *testing.T) {
		consumer.apply(t, localExports...)
		provider.delete(t, remoteExports...)
		meshRun{consumer, consumer.name, reference}.run(t, conformance.Manifests, "routes_mesh_local")
	})
	t.Run("Remote", func(t *testing.T) {
		provider.apply(t, remoteExports...)
		consumer.delete(t, localExports...)
		meshRun{consumer, provider.name, reference}.run(t, changedRoutes(t, meshTests(t), func(route object) {
			referToImport(slices.Concat(children(route.Object, "spec", "parentRefs"), children(route.Object, "spec", "rules", "backendRefs"))...)
		}), "routes_mesh_remote")
	})
}

// meshRun is one run of the mesh tests.
type meshRun struct {
	consumer cluster
	// backends is the cluster whose pods must answer.
	backends  string
	reference *traefik
}

func (m meshRun) run(t *testing.T, manifests fs.FS, figure string) {
	tests := meshTests(t)
	s := m.consumer.newSuite(t, tests, manifests)
	kubernetes.MeshNamespacesMustBeReady(t, m.consumer, s.TimeoutConfig, []string{suite.MeshNamespace})
	caller := newCaller(t, m.consumer)
	for _, service := range meshServices {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			assert.Equal(c, 20, strings.Count(caller.call(c, "http://"+service, "--count=20"), "\nCluster="+m.backends+"\n"))
		}, 2*time.Minute, time.Second, "%s is not answered by %s", service, m.backends)
	}

	var sent recorder
	s.RestConfig.Wrap(sent.before)
	compared := 0
	for i, test := range tests {
		tests[i].Test = func(t *testing.T, s *suite.ConformanceTestSuite) {
			// A cleanup runs after the parallel subtests, and this one before the routes are deleted.
			t.Cleanup(func() {
				if requests := sent.take(); !t.Failed() {
					compared += m.reference.compare(t, test, requests, caller, m.backends)
				}
			})
			test.Test(t, s)
		}
	}
	run(t, s, tests, figure+"_tests_passed")
	fmt.Printf("%s_requests_equal_to_traefik %d count\n", figure, compared)
}
