{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if $dns.enabled }}
{{- $name := dict "root" . "name" "dns" "values" $dns }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
spec:
  replicas: {{ int $dns.replicas }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-dns
  template:
    metadata:
      labels:
        {{- include "causeway.componentLabels" $name | nindent 8 }}
        {{- with $dns.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $dns.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: causeway-dns
      terminationGracePeriodSeconds: 30
      {{- include "causeway.podSpec" $name | nindent 6 }}
      containers:
        - name: dns
          image: {{ $dns.image | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [-conf, /etc/coredns/Corefile]
          {{- with include "causeway.goMemLimit" $dns.resources }}
          env:
            - name: GOMEMLIMIT
              value: {{ . | quote }}
          {{- end }}
          ports:
            - {name: dns, containerPort: 1053, protocol: UDP}
            - {name: dns-tcp, containerPort: 1053, protocol: TCP}
            - {name: health, containerPort: 8080}
            - {name: ready, containerPort: 8181}
            - {name: metrics, containerPort: 9153}
          # The server goes on until a late kube-proxy sends it nothing new. CoreDNS's own lameduck would not do: it stops
          # watching first, and the cluster's DNS would get stale answers on its open connections.
          lifecycle:
            preStop:
              sleep: {seconds: 25}
          livenessProbe:
            httpGet: {path: /health, port: health}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready once it has read all ServiceImports, and from then on without the API server.
          readinessProbe:
            httpGet: {path: /ready, port: ready}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- toYaml $dns.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              # The image's binary has this file capability: without it exec fails, whatever the port.
              add: [NET_BIND_SERVICE]
          volumeMounts:
            - {name: config, mountPath: /etc/coredns, readOnly: true}
      volumes:
        - name: config
          configMap: {name: causeway-dns}
{{- end }}
