package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/causeway-mesh/causeway/cmd/internal/portforward"
	"github.com/causeway-mesh/causeway/federation/adminapi"
)

// maxStatusBytes is how much of an API server's error response is read.
const maxStatusBytes = 64 << 10

// maxRetries is how often a request is repeated for a busy API server.
const maxRetries = 10

// podProxy reaches the admin ports of Causeway's pods through the API server, so that the caller's
// RBAC permissions on pods/proxy and pods/portforward decide who may look.
type podProxy struct {
	config    *rest.Config
	kube      kubernetes.Interface
	http      *http.Client
	namespace string
	// unreached is set once a port-forward has overtaken pods/proxy.
	unreached atomic.Bool
}

func (f *flags) podProxy(kubeContext string) (*podProxy, error) {
	config, err := f.rest(kubeContext)
	if err != nil {
		return nil, err
	}
	config.UserAgent = rest.DefaultKubernetesUserAgent()
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	kube, err := kubernetes.NewForConfigAndClient(config, &http.Client{Transport: transport, Timeout: config.Timeout})
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return &podProxy{config: config, kube: kube, http: &http.Client{Transport: transport}, namespace: f.namespace}, nil
}

// client returns a client of one pod, which its errors call by name.
func (p *podProxy) client(name, pod, port string) *adminapi.Client {
	base := p.kube.CoreV1().RESTClient().Get().Namespace(p.namespace).Resource("pods").Name("http:" + pod + ":" + port).SubResource("proxy").URL()
	return adminapi.NewClient(name, *base, podRoute{proxy: p, prefix: base.Path, forward: p.forward(pod, port), port: port, unreached: &p.unreached})
}

// forward is a port on a pod's loopback interface.
func (p *podProxy) forward(pod, port string) portforward.Target {
	at := p.kube.CoreV1().RESTClient().Post().Namespace(p.namespace).Resource("pods").Name(pod).SubResource("portforward").URL()
	at.RawQuery = "" // the configuration's timeout would end a console
	return portforward.Target{Config: p.config, URL: at, Port: port}
}

// RoundTrip turns the API server's own errors into Go errors, so that they are not taken for the
// pod's. The API server sends them as JSON; the admin API sends plain text.
func (p *podProxy) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := p.do(request)
	if err != nil || response.StatusCode == http.StatusOK || !strings.HasPrefix(response.Header.Get("Content-Type"), "application/json") {
		return response, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode == http.StatusNotFound {
		return nil, errors.New("its pod no longer exists: try again in a few seconds")
	}
	var status metav1.Status
	_ = json.NewDecoder(io.LimitReader(response.Body, maxStatusBytes)).Decode(&status) // the HTTP status alone will do
	status.Message = cmp.Or(status.Message, response.Status)
	return nil, &apierrors.StatusError{ErrStatus: status}
}

// do repeats a request for which a busy or restarting API server names a time to retry, as client-go does.
func (p *podProxy) do(request *http.Request) (*http.Response, error) {
	for attempt := 0; ; attempt++ {
		response, err := p.http.Do(request) //nolint:gosec // the API server of the user's own kubeconfig
		if err != nil {
			return nil, err
		}
		seconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 16)
		busy := err == nil && (response.StatusCode == http.StatusTooManyRequests || response.StatusCode >= http.StatusInternalServerError)
		if !busy || attempt == maxRetries {
			return response, nil
		}
		_ = response.Body.Close()
		select {
		case <-request.Context().Done():
			return nil, fmt.Errorf("the API server is busy (%s): %w", response.Status, request.Context().Err())
		case <-time.After(time.Duration(seconds) * time.Second):
		}
		if request.GetBody != nil {
			request = request.Clone(request.Context())
			if request.Body, err = request.GetBody(); err != nil {
				return nil, err
			}
		}
	}
}
