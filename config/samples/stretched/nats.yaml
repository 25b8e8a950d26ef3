# One server of NATS JetStream in each of us-east, us-west and eu-west: docs/guide/stretched.md. It has no authentication.
apiVersion: v1
kind: Service
metadata: {name: nats, namespace: shop}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other before they are ready
  selector: {app: nats}
  ports: [{name: client, port: 4222}, {name: route, port: 6222}, {name: monitor, port: 8222}] # gateways carry only these
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: nats, namespace: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: nats, namespace: shop}
spec:
  serviceName: nats
  selector: {matchLabels: {app: nats}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
  template:
    metadata: {labels: {app: nats}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 65532, runAsNonRoot: true, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: nats
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        ports: [{name: client, containerPort: 4222}, {name: route, containerPort: 6222}, {name: monitor, containerPort: 8222}]
        env:
        - {name: CLUSTER, valueFrom: {configMapKeyRef: {name: member, key: cluster}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: DOMAIN, value: nats.shop.svc.clusterset.local}
        image: nats:2.9.10-alpine
        command:
        - nats-server
        - --name=$(CLUSTER)
        - --addr=$(POD_IP)
        - --http_port=8222
        - --client_advertise=nats-0.$(CLUSTER).$(DOMAIN):4222
        - --jetstream
        - --store_dir=/data
        - --cluster_name=shop
        - --cluster=nats://$(POD_IP):6222
        - --cluster_advertise=nats-0.$(CLUSTER).$(DOMAIN):6222
        - --routes=nats://nats-0.us-east.$(DOMAIN):6222,nats://nats-0.us-west.$(DOMAIN):6222,nats://nats-0.eu-west.$(DOMAIN):6222
        readinessProbe: {httpGet: {path: /healthz, port: monitor}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
