{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if $dns.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
spec:
  minAvailable: {{ dig "minAvailable" 1 $dns.podDisruptionBudget }}
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-dns
{{- end }}
