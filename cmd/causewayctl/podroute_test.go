package main

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// A port-forward that works needs a kubelet: e2e/kind runs every command through one.
func TestAUserWhoMayNotPortForwardIsToldSo(t *testing.T) {
	config := rest.CopyConfig(sharedServer(t).Config)
	config.Impersonate.UserName = "nobody"
	pods := &podProxy{config: config, kube: kubernetes.NewForConfigOrDie(config), namespace: "causeway-system"}
	for hint, proxy := range map[string]scriptedRoute{
		"serves this on loopback only":                    {status: http.StatusForbidden},
		"admit the API server to the pod's TCP port 8080": {after: 2 * proxyHeadStart, err: context.DeadlineExceeded},
	} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1/v1/status", http.NoBody)
		_, err := podRoute{proxy: proxy, forward: pods.forward("op-1", "8080"), port: "8080", unreached: new(atomic.Bool)}.RoundTrip(request) //nolint:bodyclose // it fails
		// check and explain tell by IsForbidden that the user lacks a right.
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), hint) || !strings.Contains(err.Error(), `cannot create resource "pods/portforward"`) {
			t.Errorf("got %v, want the API server's refusal and %q", err, hint)
		}
	}
}
