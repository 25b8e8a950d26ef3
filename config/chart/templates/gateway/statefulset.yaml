{{- $name := dict "root" . "name" "gateway" }}
{{- $expose := .Values.gateway.expose }}
{{- $maxDelay := dig "maxShutdownDelaySeconds" 30 .Values.gateway | int }}
{{- if eq $expose.type "HostPort" }}
{{- $selector := dict "matchLabels" (dict "app.kubernetes.io/name" "causeway-gateway") }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $apart := dict "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- $_ := set $name "affinity" (merge $apart .Values.gateway.affinity) }}
{{- end }}
# A StatefulSet, because each replica advertises an address of its own.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" $name | nindent 4 }}
  {{- $pinned := include "causeway.pinnedGateways" . }}
  {{- if $pinned }}
  annotations:
    # Flux would set the number back to the manifest's.
    helm.toolkit.fluxcd.io/driftDetection: disabled
  {{- else if (.Values.gateway.autoscaling).enabled }}
  annotations:
    federation.causeway.dev/autoscaled: "true"
  {{- end }}
spec:
  {{- if not (.Values.gateway.autoscaling).enabled }}
  replicas: {{ .Values.gateway.replicas }}
  {{- else if $pinned }}
  replicas: {{ $pinned }}
  {{- end }}
  serviceName: causeway-gateway
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.gateway.minReadySeconds }}
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
  template:
    metadata:
      labels:
        {{- include "causeway.componentLabels" $name | nindent 8 }}
        {{- with .Values.gateway.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.gateway.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: causeway-gateway
      automountServiceAccountToken: false
      # Longer than delay and drain together, or the kubelet cuts connections.
      terminationGracePeriodSeconds: {{ add (max .Values.gateway.shutdownDelaySeconds $maxDelay) .Values.gateway.drainSeconds 10 }}
      {{- include "causeway.podSpec" $name | nindent 6 }}
      containers:
        - name: gateway
          image: {{ include "causeway.image" $name }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --listen=:15443
            - --local-address=$(POD_IP)
            - --instance=$(POD_NAME)
            - --identity-dir=/var/run/causeway/identity
            - --admin-address=:8081
            - --operators=causeway-operator.{{ .Release.Namespace }}.svc:15010
            - --shutdown-delay={{ .Values.gateway.shutdownDelaySeconds }}s
            - --drain-timeout={{ .Values.gateway.drainSeconds }}s
            - --log-level={{ .Values.logLevel }}
            {{- with .Values.gateway.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            {{- include "causeway.env" .Values.gateway | nindent 12 }}
            {{- with include "causeway.loopbackOnly" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with include "causeway.faultMeans" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with include "causeway.storeEnv" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- include "causeway.balancerEnv" . | nindent 12 }}
            - name: CAUSEWAY_MAX_SHUTDOWN_DELAY
              value: {{ $maxDelay }}s
            {{- with include "causeway.proxyEnv" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with include "causeway.tracingEnv" . | trim }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- if (.Values.gateway.serviceHealth).enabled }}
            - name: CAUSEWAY_SERVICE_HEALTH_ADDRESS
              value: ":8082"
            {{- end }}
            - name: POD_IPS
              valueFrom: {fieldRef: {fieldPath: status.podIPs}}
            {{- if eq $expose.type "HostPort" }}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: CAUSEWAY_ADVERTISE
              value: "[$(HOST_IP)]:{{ $expose.hostPort }}"
            {{- end }}
          ports:
            - name: tunnel
              containerPort: 15443
              {{- if eq $expose.type "HostPort" }}
              hostPort: {{ $expose.hostPort }}
              {{- end }}
            - name: admin
              containerPort: 8081
            {{- if (.Values.gateway.serviceHealth).enabled }}
            - name: service-health
              containerPort: 8082
            {{- end }}
          {{- include "causeway.probes" . | nindent 10 }}
          resources:
            {{- toYaml .Values.gateway.resources | nindent 12 }}
          securityContext:
            {{- include "causeway.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: identity
              mountPath: /var/run/causeway/identity
              readOnly: true
            - name: trust
              mountPath: /var/run/causeway/trust
              readOnly: true
            - name: state
              mountPath: /var/run/causeway/state
            {{- if include "causeway.tracingCA" . }}
            - name: tracing-ca
              mountPath: /var/run/causeway/tracing
              readOnly: true
            {{- end }}
            {{- with include "causeway.proxyMount" . }}
            {{- . | nindent 12 }}
            {{- end }}
      volumes:
        {{- with include "causeway.proxyVolume" . }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with include "causeway.tracingCA" . }}
        - name: tracing-ca
          secret:
            secretName: {{ . | quote }}
            optional: true
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        # The last route table: a container that is started again serves at once, operator or not.
        - name: state
          emptyDir: {sizeLimit: 256Mi}
        # The operator writes it if spec.trustBundles has this cluster's own trust domain.
        - name: trust
          configMap: {name: causeway-trust, optional: true}
        # cert-manager writes it once the operator has the MeshFederation; until
        # then the pod waits in ContainerCreating.
        - name: identity
          secret:
            secretName: causeway-gateway
            defaultMode: 0440
