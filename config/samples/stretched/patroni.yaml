# One PostgreSQL under Patroni in each of us-east, us-west and eu-west: docs/guide/stretched.md. It needs etcd.yaml.
apiVersion: v1
kind: Service
metadata: {name: patroni, namespace: shop}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other before they are ready
  selector: {app: patroni}
  ports: [{name: postgres, port: 5432}, {name: api, port: 8008}] # gateways carry only these
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: patroni, namespace: shop}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni, namespace: shop}
data:
  patroni.yaml: |
    scope: shop
    etcd3: {use_proxies: true} # only the members that the command below names
    bootstrap:
      initdb: [data-checksums, encoding: UTF8]
      dcs:
        ttl: 30
        loop_wait: 5
        retry_timeout: 12 # outlasts an election in etcd
        synchronous_mode: true # a commit waits for a second region
        synchronous_mode_strict: true
        postgresql:
          use_pg_rewind: true
          parameters:
            wal_retrieve_retry_interval: 200ms # commits wait while a standby reconnects; the default is 5s
            wal_sender_timeout: 10s
            wal_receiver_timeout: 10s
    postgresql:
      bin_dir: /usr/lib/postgresql/15/bin
      basebackup: {checkpoint: fast}
      parameters: {unix_socket_directories: ""}
      pg_hba: # peers have a gateway's address
      - host all all all scram-sha-256
      - host replication replicator all scram-sha-256
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: patroni, namespace: shop}
spec:
  serviceName: patroni
  selector: {matchLabels: {app: patroni}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
  template:
    metadata: {labels: {app: patroni}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 65532, runAsNonRoot: true, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      volumes: [{name: config, configMap: {name: patroni}}]
      containers:
      - name: patroni
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        ports: [{name: postgres, containerPort: 5432}, {name: api, containerPort: 8008}]
        env:
        - {name: CLUSTER, valueFrom: {configMapKeyRef: {name: member, key: cluster}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: DOMAIN, value: patroni.shop.svc.clusterset.local}
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: patroni, key: password}}}
        - {name: PATRONI_NAME, value: $(CLUSTER)}
        - {name: PATRONI_RESTAPI_LISTEN, value: "$(POD_IP):8008"}
        - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "patroni-0.$(CLUSTER).$(DOMAIN):8008"}
        - {name: PATRONI_RESTAPI_USERNAME, value: patroni}
        - {name: PATRONI_RESTAPI_PASSWORD, value: $(PASSWORD)}
        - {name: PATRONI_POSTGRESQL_LISTEN, value: "$(POD_IP):5432"}
        - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "patroni-0.$(CLUSTER).$(DOMAIN):5432"}
        - {name: PATRONI_POSTGRESQL_DATA_DIR, value: /data/postgres}
        - {name: PATRONI_POSTGRESQL_PGPASS, value: /data/pgpass}
        - {name: PATRONI_SUPERUSER_USERNAME, value: postgres}
        - {name: PATRONI_SUPERUSER_PASSWORD, value: $(PASSWORD)}
        - {name: PATRONI_REPLICATION_USERNAME, value: replicator}
        - {name: PATRONI_REPLICATION_PASSWORD, value: $(PASSWORD)}
        image: patroni:bookworm # build it from the Dockerfile beside this file
        # Never the local etcd member. After a partition that one still names the old primary, and Patroni 3.0.2 then takes
        # the lock back from the new one, whose commits are lost: https://github.com/patroni/patroni/pull/2693
        command:
        - sh
        - -c
        - |
          for other in us-east us-west eu-west; do
            [ $other = $(CLUSTER) ] || hosts=${hosts:+$hosts,}etcd-0.$other.etcd.shop.svc.clusterset.local:2379
          done
          export PATRONI_ETCD3_HOSTS=$hosts
          exec patroni /config/patroni.yaml
        # Until all its members have met, etcd calls itself 3.0. A Patroni that starts then keeps to that version's API, and hangs.
        startupProbe: {tcpSocket: {port: api}, periodSeconds: 5, failureThreshold: 12}
        readinessProbe: {httpGet: {path: /readiness, port: api}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]
