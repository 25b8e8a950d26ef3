// Package platform finds software in a cluster that Causeway collides with, for `causewayctl init`, `join` and `check`.
//
// It only reads, and takes what it may not read for absent. Any goroutine may call it.
package platform

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// Rival is another implementation of multi-cluster Services.
type Rival struct {
	// Effect says what was found, and what comes of it beside Causeway.
	Effect string
	// Remedy is a sentence without its full stop.
	Remedy string
	// OnlyNames is set if the two collide only once the cluster's DNS forwards clusterset.local to Causeway.
	OnlyNames bool
}

// Rivals returns those that are turned on.
func Rivals(ctx context.Context, kube kubernetes.Interface) (out []Rival) {
	const ciliumKey = "clustermesh-enable-mcs-api"
	for _, namespace := range []string{metav1.NamespaceSystem, "cilium"} {
		if config, err := kube.CoreV1().ConfigMaps(namespace).Get(ctx, "cilium-config", metav1.GetOptions{}); err == nil && config.Data[ciliumKey] == "true" {
			out = append(out, Rival{
				Effect: "Cilium's own MCS controller is on, and deletes the ServiceImports that Causeway creates",
				Remedy: "Turn it off in Cilium's values, so that " + ciliumKey + " is false in the ConfigMap " + namespace + "/cilium-config, and restart cilium-operator",
			})
		}
	}
	if _, err := kube.AppsV1().Deployments("gke-mcs").Get(ctx, "gke-mcs-importer", metav1.GetOptions{}); err == nil {
		out = append(out, Rival{
			OnlyNames: true,
			Effect:    "GKE's own multi-cluster Services are on, and Causeway's rule for clusterset.local hides their names",
			Remedy:    "Turn that feature of the fleet off, or go without the rule and Causeway's DNS servers (dns.enabled=false), and name imports with `causewayctl bind`",
		})
	}
	return out
}
