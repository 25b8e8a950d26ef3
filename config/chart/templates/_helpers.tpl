{{/* Labels of every object. Nothing here may go into a selector. */}}
{{- define "causeway.labels" -}}
app.kubernetes.io/part-of: causeway
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Labels of one process's objects: dict "root" . "name" "operator" */}}
{{- define "causeway.componentLabels" -}}
app.kubernetes.io/name: causeway-{{ .name }}
app.kubernetes.io/component: {{ .name }}
{{ include "causeway.labels" .root }}
{{- end }}

{{- define "causeway.image" -}}
{{ .root.Values.image.repository }}/causeway-{{ .name }}:{{ .root.Values.image.tag | default .root.Chart.AppVersion }}
{{- with get (.root.Values.image.digests | default dict) .name }}@{{ . }}{{ end }}
{{- end }}

{{/* Nine tenths of a memory limit in bytes, or nothing where it is no whole number of Ki, Mi or Gi. */}}
{{- define "causeway.goMemLimit" -}}
{{- $unit := dict "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 -}}
{{- $text := dig "limits" "memory" "" . | toString -}}
{{- if regexMatch "^[0-9]+(Ki|Mi|Gi)$" $text -}}
{{- $n := regexFind "^[0-9]+" $text | int64 -}}
{{- div (mul $n (get $unit (regexFind "[KMG]i$" $text)) 9) 10 -}}
{{- end -}}
{{- end }}

{{/*
Not empty if pods name their user and groups. OpenShift assigns them from the namespace's range, and refuses
others. `helm upgrade --reuse-values` from a chart without the key has no .Values.podUser.
*/}}
{{- define "causeway.fixedUser" -}}
{{- $openShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
{{- if eq (.Values.podUser | default (ternary "Assigned" "Fixed" $openShift)) "Fixed" }}true{{ end -}}
{{- end }}

{{/* What all kinds of pod share: who they run as, where they may run. */}}
{{- define "causeway.podSpec" -}}
{{- $own := .values | default (get .root.Values .name) -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if include "causeway.fixedUser" .root }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  {{- end }}
  seccompProfile:
    type: RuntimeDefault
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
priorityClassName: {{ .root.Values.priorityClassName | default "causeway-critical" }}
{{- with $own.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $own.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- /* The scheduler applies neither spread constraint to nodes without a zone label. */}}
{{- $same := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" (print "causeway-" .name))) }}
{{- $affinity := deepCopy (.affinity | default $own.affinity | default dict) }}
{{- if not (hasKey $affinity "podAntiAffinity") }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $same))) }}
{{- end }}
affinity:
  {{- toYaml $affinity | nindent 2 }}
topologySpreadConstraints:
{{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        app.kubernetes.io/name: causeway-{{ $.name }}
{{- end }}
{{- end }}

{{- define "causeway.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{/* Environment from the pod itself, for the flags' defaults. */}}
{{- define "causeway.env" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- with include "causeway.goMemLimit" .resources }}
- name: GOMEMLIMIT
  value: {{ . | quote }}
{{- end }}
{{- end }}

{{/* `helm upgrade --reuse-values` from a chart without the key has no .Values.drills. */}}
{{- define "causeway.faultMeans" -}}
{{- with (.Values.drills).faultMeans -}}
- name: CAUSEWAY_FAULT_MEANS
  value: {{ join "," . | quote }}
{{- end }}
{{- end }}

{{- define "causeway.loopbackOnly" -}}
{{- if (.Values.admin).loopbackOnly -}}
- name: CAUSEWAY_ADMIN_LOOPBACK_ONLY
  value: "true"
{{- end }}
{{- end }}

{{- define "causeway.livenessProbe" -}}
livenessProbe:
  httpGet: {path: /healthz, port: admin}
  initialDelaySeconds: 30
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 5
  # A process that hangs does not drain.
  terminationGracePeriodSeconds: 2
{{- end }}

{{- define "causeway.probes" -}}
{{ include "causeway.livenessProbe" . }}
readinessProbe:
  httpGet: {path: /readyz, port: admin}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 2
{{- end }}
