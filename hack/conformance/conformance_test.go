// Package conformance pins the conformance suite of the Multi-Cluster Services API.
// `make conformance` compiles it, and e2e/kind runs it against its clusters.
//
// The Kubernetes libraries have the main module's versions, so that both share Go's build cache.
package conformance

import (
	"testing"

	mcs "sigs.k8s.io/mcs-api/conformance"
)

func TestConformance(t *testing.T) { mcs.TestConformance(t) }
