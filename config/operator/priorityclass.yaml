# Rendered from config/chart by `make generate`: edit there.
# The highest value outside Kubernetes' own classes, so that no workload preempts the pods that its calls depend on.
# Neither value nor preemptionPolicy can be changed in an upgrade.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: causeway-critical
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    # During a rollback, a StatefulSet replaces a lost pod from the revision that it leaves, and would stall without its class.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
value: 1000000000
preemptionPolicy: PreemptLowerPriority
description: Causeway's pods are scheduled before workloads, and preempt those of the lowest priority if no node has capacity.
