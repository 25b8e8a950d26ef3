# Rendered from config/chart by `make generate`: edit there.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: causeway-dns
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-dns
  template:
    metadata:
      labels:
        app.kubernetes.io/name: causeway-dns
        app.kubernetes.io/component: dns
        app.kubernetes.io/part-of: causeway
        app.kubernetes.io/version: "dev"
        app.kubernetes.io/managed-by: kustomize
    spec:
      serviceAccountName: causeway-dns
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: causeway-critical
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: causeway-dns
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-dns
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-dns
      containers:
        - name: dns
          image: "registry.k8s.io/coredns/coredns:v1.14.6"
          imagePullPolicy: IfNotPresent
          args: [-conf, /etc/coredns/Corefile]
          env:
            - name: GOMEMLIMIT
              value: "160432128"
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
            limits:
              memory: 170Mi
            requests:
              cpu: 50m
              memory: 64Mi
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
