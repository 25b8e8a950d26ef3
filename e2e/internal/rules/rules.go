// Package rules has a fenced, a resident and a denied service, and judges the calls to them. Stories call all three
// from their first act to their last, so that every act tests these rules too.
//
// It owns the manifests and the judgement, and leaves pods and clients to e2e/mesh and e2e/kind. All of it is pure.
// Without its rule, each service would be answered wrongly at once: the forbidden pod is the preferred one.
package rules

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// Namespace holds the services.
	Namespace = "rules"
	// App is the label app of their pods, which have a port named http.
	App = "ruled"
)

// Service is the name of an export.
type Service string

// The three services.
const (
	Fenced   Service = "fenced"
	Resident Service = "resident"
	Denied   Service = "denied"
)

// Setting places the services in clusters, each of which is named after its region.
type Setting struct {
	Fence
	// Home and Abroad are cluster names. Only Home may call or serve the service Resident, or call the service Denied.
	Home, Abroad string
	// Jurisdiction is that of Home.
	Jurisdiction string
}

// Fence says which cluster may serve a fenced service.
type Fence struct {
	Active string
	// Successor may serve once its promotion was Asked for. It is empty until then.
	Successor string
	Asked     time.Time
}

// Caller is a client of a service in one cluster.
type Caller struct {
	Cluster string
	Service Service
}

func (c Caller) String() string { return fmt.Sprintf("%s from %s", c.Service, c.Cluster) }

// Clusters need a pod, and their Exports.
func (s Setting) Clusters() []string {
	return slices.Compact(slices.Sorted(slices.Values([]string{s.Active, s.Home, s.Abroad})))
}

// Callers are the clients that a story must run.
func (s Setting) Callers() []Caller {
	callers := []Caller{{s.Home, Resident}, {s.Abroad, Resident}, {s.Home, Denied}, {s.Abroad, Denied}}
	for _, cluster := range s.Clusters() {
		callers = append(callers, Caller{cluster, Fenced})
	}
	return callers
}

// Exports are the objects of one cluster.
func (s Setting) Exports(cluster string) string {
	objects := "apiVersion: v1\nkind: Namespace\nmetadata: {name: " + Namespace + "}\n" + export(Fenced)
	switch cluster {
	case s.Abroad:
		objects += export(Resident)
	case s.Home:
		// A cluster none of whose pods may call would have no import, and its calls would never meet a gateway.
		objects += export(Resident) + export(Denied) + policy("AccessPolicy", Denied,
			fmt.Sprintf("services: [%s], allow: [{clusters: [%s]}, {clusters: [%s], callers: [{namespace: auditors}]}]", Denied, s.Home, s.Abroad))
	}
	return objects
}

// FencePolicy is the first manifest of the fence, for an author.
func (s Setting) FencePolicy() string {
	return policy("RoutingPolicy", Fenced, fmt.Sprintf("targetRefs: [{name: %s}], active: {cluster: %s, promotion: 1, lease: 15s}", Fenced, s.Active))
}

// ResidencyPolicy is for an author too.
func (s Setting) ResidencyPolicy() string {
	return policy("RoutingPolicy", Resident,
		fmt.Sprintf("targetRefs: [{name: %s}], regions: [%s, %s], residency: {allowedJurisdictions: [%s]}", Resident, s.Abroad, s.Home, s.Jurisdiction))
}

func export(name Service) string {
	return strings.NewReplacer("NAMESPACE", Namespace, "NAME", string(name), "APP", App).Replace(`---
apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: NAMESPACE}
spec: {selector: {app: APP}, ports: [{name: web, port: 80, targetPort: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: NAME, namespace: NAMESPACE}
`)
}

func policy(kind string, name Service, spec string) string {
	return fmt.Sprintf("---\napiVersion: federation.causeway.dev/v1alpha1\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec: {%s}\n", kind, name, Namespace, spec)
}
