package routeconformance_test

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// caller is the pod from which the mesh tests send their requests.
type caller struct {
	cluster cluster
	pod     string
}

func newCaller(t *testing.T, c cluster) caller {
	t.Helper()
	var pods corev1.PodList
	require.NoError(t, c.List(t.Context(), &pods, client.InNamespace(suite.MeshNamespace), client.MatchingLabels{"version": "v1"}))
	require.NotEmpty(t, pods.Items)
	return caller{c, pods.Items[0].Name}
}

// call runs the echo client, and returns its output.
func (c caller) call(t require.TestingT, args ...string) string {
	clientset, err := kubernetes.NewForConfig(c.cluster.config)
	require.NoError(t, err)
	exec := clientset.CoreV1().RESTClient().Post().Namespace(suite.MeshNamespace).Resource("pods").Name(c.pod).SubResource("exec").
		VersionedParams(&corev1.PodExecOptions{Command: append([]string{"client"}, args...), Stdout: true, Stderr: true}, scheme.ParameterCodec)
	executor, err := remotecommand.NewSPDYExecutor(c.cluster.config, http.MethodPost, exec.URL())
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var out, problem strings.Builder
	err = executor.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: &out, Stderr: &problem})
	require.NoError(t, err, problem.String())
	return out.String()
}

// request is a command of the echo client.
type request struct {
	url *url.URL
	// flags are sorted, and each is one word.
	flags []string
}

func (r request) String() string { return r.url.String() + " " + strings.Join(r.flags, " ") }

// recorder notes the distinct requests that tests send through pods/exec.
type recorder struct {
	mu       sync.Mutex
	requests map[string]request
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (rec *recorder) before(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		if command := r.URL.Query()["command"]; len(command) > 1 {
			target, err := url.Parse(command[1])
			if err != nil {
				return nil, err
			}
			flags := strings.ReplaceAll(strings.Join(command[2:], "\n"), "-H\n", "-H=")
			rec.note(request{target, slices.Sorted(strings.FieldsFuncSeq(flags, func(c rune) bool { return c == '\n' }))})
		}
		return next.RoundTrip(r)
	})
}

func (rec *recorder) note(r request) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if rec.requests == nil {
		rec.requests = map[string]request{}
	}
	rec.requests[r.String()] = r
}

// take returns the requests since its last call.
func (rec *recorder) take() []request {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	requests := slices.Collect(maps.Values(rec.requests))
	rec.requests = nil
	return requests
}

var (
	podSuffix = regexp.MustCompile(`(?m)^(Hostname=echo-v\d).*$`)
	// incidental are the lines in which two proxies may differ: their own headers, and the bodies of their own responses.
	incidental = regexp.MustCompile(`(?mi)^(Cluster=|Body=|RequestHeader=(X-Forwarded-|X-Real-Ip|(Grpc-)?Accept-Encoding)|` +
		`ResponseHeader=(Date|Content-Length|Content-Type|X-Content-Type-Options|Proxy-Status)).*\n`)
)

// shares returns the share of each distinct response in the echo client's output.
func shares(output string) map[string]float64 {
	output = strings.ReplaceAll(output, "=Location://", "=Location:http://") // Traefik leaves out a scheme that stays
	responses := strings.Split(strings.TrimSpace(podSuffix.ReplaceAllString(incidental.ReplaceAllString(output, ""), "$1")), "\n\n")
	out := map[string]float64{}
	for _, response := range responses {
		out[response] += 1 / float64(len(responses))
	}
	return out
}
