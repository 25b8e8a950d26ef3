package check

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/version"
)

func checkKubernetesVersion(j judge) Result {
	v, err := version.ParseGeneric(j.Kubernetes)
	switch {
	case err != nil:
		return kubernetesVersion.skip("the API server's version %q is not understood", j.Kubernetes).fix("Make sure that it is 1.30 or newer.")
	case v.LessThan(version.MajorMinor(1, 30)):
		return kubernetesVersion.fail("Kubernetes %s lacks the admission policies that Causeway uses", j.Kubernetes).fix("Upgrade the cluster to 1.30 or newer.")
	}
	return kubernetesVersion.ok("Kubernetes %s is supported", j.Kubernetes)
}

func checkCRDs(j judge) Result {
	absent := j.Kinds.Value
	switch {
	case j.Kinds.Err != nil:
		return crds.unread(j.Kinds.Err)
	case len(absent.Outdated) > 0:
		return crds.fail("%s are served only as v1alpha1", list(absent.Outdated)).
			fix("Run `causeway-operator crds --upgrade-mcs`, or set the chart's hooks.upgradeMCS=true. Stored objects are kept.")
	case j.Pre:
		return crds.ok("no older CRD of the MCS API is in the way")
	case len(absent.Missing) > 0:
		return crds.fail("the API server does not serve %s", list(slices.Sorted(slices.Values(absent.Missing)))).
			fix("Install the CRDs: `kubectl apply --server-side -k config/crd`, or `helm upgrade` the release.")
	}
	return crds.ok("the CRDs of Causeway and of the MCS API are served")
}

func checkCertManager(j judge) Result {
	switch {
	case j.CertManager.Err != nil:
		return certManager.unread(j.CertManager.Err)
	case !j.CertManager.Value:
		return certManager.fail("the API server does not serve cert-manager.io/v1").fix(installCertManager)
	case j.CertManagerStopped.Err != nil:
		return certManager.ok("cert-manager's CRDs are served; whether it runs is not known: %v", j.CertManagerStopped.Err)
	case j.CertManagerStopped.Value != "":
		return certManager.fail("cert-manager renews no certificate: %s", j.CertManagerStopped.Value).
			fix("Start it before the certificates of the check `identity` expire. To have more time in future: docs/reference/guards.md#when-cert-manager-stops")
	}
	return certManager.ok("cert-manager's CRDs are served, and it runs")
}

const installCertManager = "Install cert-manager 1.14 or newer: https://cert-manager.io/docs/installation/"
