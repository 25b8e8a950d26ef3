{{- if not .Values.priorityClassName }}
# The highest value outside Kubernetes' own classes, so that no workload preempts the pods that its calls depend on.
# Neither value nor preemptionPolicy can be changed in an upgrade.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: causeway-critical
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    # During a rollback, a StatefulSet replaces a lost pod from the revision that it leaves, and would stall without its class.
    {{- include "causeway.keep" . | nindent 4 }}
value: 1000000000
preemptionPolicy: PreemptLowerPriority
description: Causeway's pods are scheduled before workloads, and preempt those of the lowest priority if no node has capacity.
{{- end }}
