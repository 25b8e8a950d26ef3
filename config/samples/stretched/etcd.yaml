# One member of an etcd in each of us-east, us-west and eu-west: docs/guide/stretched.md. It has no authentication.
apiVersion: v1
kind: Service
metadata: {name: etcd, namespace: shop}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other before they are ready
  selector: {app: etcd}
  ports: [{name: client, port: 2379}, {name: peer, port: 2380}] # gateways carry only these
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: etcd, namespace: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: shop}
spec:
  serviceName: etcd
  selector: {matchLabels: {app: etcd}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
  template:
    metadata: {labels: {app: etcd}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 65532, runAsNonRoot: true, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: etcd
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
        env:
        - {name: CLUSTER, valueFrom: {configMapKeyRef: {name: member, key: cluster}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: DOMAIN, value: etcd.shop.svc.clusterset.local}
        image: gcr.io/etcd-development/etcd:v3.7.5
        command:
        - etcd
        - --name=$(CLUSTER)
        - --data-dir=/data/etcd
        - --listen-client-urls=http://$(POD_IP):2379
        - --listen-peer-urls=http://$(POD_IP):2380
        - --advertise-client-urls=http://etcd-0.$(CLUSTER).$(DOMAIN):2379
        - --initial-advertise-peer-urls=http://etcd-0.$(CLUSTER).$(DOMAIN):2380
        - --initial-cluster=us-east=http://etcd-0.us-east.$(DOMAIN):2380,us-west=http://etcd-0.us-west.$(DOMAIN):2380,eu-west=http://etcd-0.eu-west.$(DOMAIN):2380
        - --heartbeat-interval=150 # the longest round trip, in milliseconds
        - --election-timeout=5000 # outlasts a link's pause of 2 s, and TCP's recovery from it
        - --auto-compaction-retention=1h
        readinessProbe: {httpGet: {path: /readyz, port: client}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
