# The annotations and labels under federation.causeway.dev/. The admission policy causeway-annotations and
# `causewayctl check` warn of a key that matches a pattern, and is not listed for its resource.

# In these regular expressions case does not matter, and NAMES stands for any name under `resources`.
patterns:
  - ^federation.?causeway
  - ^causeway[.](dev|io)/
  - ^[^/]*(federation|causeway|multicluster)[^/]*/(NAMES)$
  - ^((allowed|denied)-(region|jurisdiction)s?|endpoints-from|endpoint-(weight|connections))$

# What users write.
resources:
  - group: multicluster.x-k8s.io
    version: v1beta1
    resource: serviceexports
    annotations: [allowed-regions, denied-regions, allowed-jurisdictions, denied-jurisdictions, endpoint-weight, endpoint-connections,
      endpoints-from, http, early-data, proxy-protocol, drill-paths, health-check, health-check-port, health-check-path,
      health-check-service, health-check-send, health-check-expect, health-check-interval, primary-check, primary-check-port,
      primary-check-path, primary-check-service, primary-check-send, primary-check-expect, primary-check-interval, skip-validation]
    labels: [health-path]
  - {group: "", version: v1, resource: services, annotations: [import, name-gateways], labels: [gateway-instance, gateway-ports]}
  - {group: federation.causeway.dev, version: v1alpha1, resource: meshfederations, annotations: [found, allow-uninstall, skip-validation], labels: []}
  - {group: federation.causeway.dev, version: v1alpha1, resource: routingpolicies, annotations: [allow-unbound, rollout-hold, rollout-undo, holds-request, reset, skip-validation], labels: []}
  - {group: federation.causeway.dev, version: v1alpha1, resource: failoverdrills, annotations: [drill-run, drill-abort], labels: []}
  - {group: federation.causeway.dev, version: v1alpha1, resource: accesspolicies, annotations: [], labels: []}
  - {group: federation.causeway.dev, version: v1alpha1, resource: drains, annotations: [ended-by], labels: []}

# What Causeway writes itself, and the overrides of its guards. They pass on every resource.
anywhere: [allow-delete, allow-downgrade, borrowed-selector, built-in-store, bypass, copied-selector, created-by, direct-connections,
  egress-ports, exported-keys, fenced, headless-import, kept-since, local-pods, moving-selector, needs-gateways, origin,
  pod-absent-since, pod-cluster, pod-hostname, pod-name, pods-of, promoted, scaled, tenant-labels]
