{{- $name := dict "root" . "name" "operator" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: causeway-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" $name | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  # Gateways look for operators every 5 s: none goes before they know the next ones.
  minReadySeconds: 6
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-operator
  template:
    metadata:
      labels:
        {{- include "causeway.componentLabels" $name | nindent 8 }}
        {{- with .Values.operator.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        # The number in the CRDs' titles. By it, the upgrade check recognizes the installed release.
        federation.causeway.dev/schema: "11"
        {{- with .Values.operator.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: causeway-operator
      terminationGracePeriodSeconds: 30
      {{- include "causeway.podSpec" $name | nindent 6 }}
      containers:
        - name: operator
          image: {{ include "causeway.image" $name }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --feed-address=:15010
            - --gossip-address=:15011
            - --admin-address=:8080
            - --log-level={{ .Values.logLevel }}
            {{- with .Values.operator.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            {{- include "causeway.env" .Values.operator | nindent 12 }}
            {{- with include "causeway.loopbackOnly" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with include "causeway.faultMeans" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with include "causeway.proxyEnv" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- with (.Values.tenantLabels).fixed }}
            {{- $pairs := list }}
            {{- range $key, $value := . }}{{ $pairs = append $pairs (printf "%s=%s" $key $value) }}{{ end }}
            - name: CAUSEWAY_TENANT_LABELS
              value: {{ join "," $pairs | quote }}
            {{- end }}
            {{- with (.Values.tenantLabels).fromNamespace }}
            - name: CAUSEWAY_TENANT_LABELS_FROM_NAMESPACE
              value: {{ join "," . | quote }}
            {{- end }}
          ports:
            - {name: feed, containerPort: 15010}
            - {name: gossip, containerPort: 15011}
            - {name: admin, containerPort: 8080}
          {{- include "causeway.probes" . | nindent 10 }}
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "causeway.containerSecurity" . | nindent 12 }}
      {{- if (.Values.proxy).credentialsSecretName }}
          volumeMounts:
            {{- include "causeway.proxyMount" . | nindent 12 }}
      volumes:
        {{- include "causeway.proxyVolume" . | nindent 8 }}
      {{- end }}
