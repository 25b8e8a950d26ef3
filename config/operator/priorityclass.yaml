# Rendered from config/chart by `make generate`: edit there.
# The highest value outside Kubernetes' own classes, so that no workload preempts the pods that its calls depend on.
# Neither value nor preemptionPolicy can be changed in an upgrade.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: causeway
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
value: 1000000000
preemptionPolicy: Never
description: Causeway's pods are scheduled before workloads, and preempt none.
