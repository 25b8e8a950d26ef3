package check

// StoreSecretName is the Secret that the guide and the samples use for the policy store's client certificate.
const StoreSecretName = "causeway-store" //nolint:gosec // a name

func checkBeforeInstall(j judge, r *Report) {
	r.add("Kubernetes", append([]Result{checkKubernetesVersion(j), checkCRDs(j), checkCertManager(j), checkPermissions(j), checkNotInstalled(j)}, checkRivals(j)...))
	certificates := []Result{checkAnyIssuer(j), checkStoreSecret(j)}
	if j.InUse.Err == nil {
		certificates = append(certificates, checkExpiry(j)...)
	}
	r.add("Certificates", certificates)
	r.add("Clocks", []Result{checkLocalClock(j)})
	r.add("DNS", checkDNS(j))
	r.Notes = []string{"Whether pods reach the policy store and the other clusters shows only once Causeway runs: check again then, without --pre."}
}

func checkPermissions(j judge) Result {
	switch {
	case j.Denied.Err != nil:
		return permissions.unread(j.Denied.Err)
	case len(j.Denied.Value) > 0:
		return permissions.fail("you may not create %s", list(j.Denied.Value)).fix("Install as a cluster administrator.")
	}
	return permissions.ok("you may create what an installation consists of")
}

func checkNotInstalled(j judge) Result {
	switch {
	case j.Federations.Err != nil:
		return notInstalled.unread(j.Federations.Err)
	case j.federation != nil:
		return notInstalled.warn("this cluster has the MeshFederation %s already", j.federation.Name).
			fix("Run `causewayctl check` without --pre. To change versions, follow docs/guide/upgrade.md.")
	}
	return notInstalled.ok("this cluster is in no federation yet")
}

func checkAnyIssuer(j judge) Result {
	if j.Issuers.Err != nil {
		return issuer.unread(j.Issuers.Err)
	}
	var ready []string
	for _, one := range j.Issuers.Value {
		if one.Ready {
			ready = append(ready, one.Kind+" "+one.Name)
		}
	}
	if len(ready) == 0 {
		return issuer.ok("no ClusterIssuer, and no Issuer in namespace %s, is ready; `causewayctl init` and `join` create one", j.Namespace)
	}
	return issuer.ok("ready to be named in issuerRef: %s", list(ready))
}

func checkStoreSecret(j judge) Result {
	switch in := j.InUse.Value; {
	case j.InUse.Err != nil:
		return storeSecret.unread(j.InUse.Err)
	case len(in.StoreClient) == 0 && len(in.StoreRoots) == 0:
		return storeSecret.ok("there is no Secret %s/%s with certificates; only an etcd of your own needs one", j.Namespace, StoreSecretName)
	case len(in.StoreClient) == 0 || len(in.StoreRoots) == 0:
		return storeSecret.warn("Secret %s/%s lacks a certificate in tls.crt or in ca.crt", j.Namespace, StoreSecretName).
			fix("Create it with ca.crt, tls.crt and tls.key: docs/reference/policy-store.md#set-up")
	}
	return storeSecret.ok("Secret %s/%s has a client certificate for the policy store", j.Namespace, StoreSecretName)
}
