# Every key with its default. docs/reference/chart-values.md is written from the comments
# here by `make generate`; values.schema.json refuses a key that is not here.

# Lets an umbrella chart turn Causeway on or off with `condition: causeway.enabled`.
enabled: true

image:
  # Prefix of the images <repository>/causeway-operator and <repository>/causeway-gateway. Required: there is no public registry.
  repository: ""
  # Tag of both images. Empty: the chart's appVersion.
  tag: ""
  digests:
    # Digest of the operator's image, as `sha256:…`. Empty: the tag decides.
    operator: ""
    # Digest of the gateway's image. Empty: the tag decides.
    gateway: ""
  # Image pull policy: IfNotPresent, Always or Never.
  pullPolicy: IfNotPresent
# Secrets for pulling the images, as `- name: my-secret`.
imagePullSecrets: []

# Log level of operators, gateways and the built-in policy store: debug, info, warn or error.
logLevel: info
# PriorityClass of operators, gateways, DNS servers and the store's member, for example system-cluster-critical. Empty: the chart creates the class `causeway-critical`, which ranks above workloads and preempts them if no node has capacity.
priorityClassName: ""
# User and groups of all pods. `Fixed`: 65532. `Assigned`: none is set, and the cluster must assign a user and an fsGroup. Empty: Assigned on OpenShift, else Fixed. See docs/reference/gitops.md.
podUser: ""
# Extra labels for the chart's objects, except its CRDs. Keys under app.kubernetes.io are refused.
commonLabels: {}
tenantLabels:
  # Labels that the operator puts on the objects that it creates in other namespaces: ServiceImports, Services, EndpointSlices and EffectivePolicies. At most 32. Use them if an admission rule requires a label.
  fixed: {}
  # Keys of the labels that the operator copies from a namespace to the objects that it creates there. They override tenantLabels.fixed. At most 32.
  fromNamespace: []

certManager:
  # Whether the install fails if cert-manager is missing. Turn it off for `helm template`, which has no API server to ask.
  check: true

meshFederation:
  # Whether the chart creates the MeshFederation. If false, you write the object yourself, and the keys from federation to identity do not configure it. Neither does gateway.transit. store.enabled, gateway.expose.addresses and gateway.expose.type Outbound need true.
  create: true
  # Name of the MeshFederation. Empty: federation.name.
  name: ""
federation:
  # Name that all members share, a DNS label. Required.
  name: ""
  # The addresses and root certificates of an existing federation, copied from status.reference of a member's MeshFederation. A cluster that has this value never starts a new federation. Empty: the reference that causewayctl has recorded under global.causewayReference, if any.
  reference: {}
  # The federation's clusters, each with `name` and `region`, and optionally `jurisdiction`, `author`, `voter`, `secretHash`, `revision`, `replace` and `removed`; see docs/reference/gitops.md#declared-members. Empty: causewayctl manages them.
  members: []
cluster:
  # This cluster's name, unique in the federation, a DNS label. Required, and cannot be changed later.
  name: ""
  # Region of this cluster. Routing policies refer to it. Required.
  region: ""
  # Zone of a cluster that lies entirely in one zone. A drain of that zone takes out the whole cluster. Leave it empty if the cluster spans several zones.
  zone: ""
  # Legal area of this cluster, for example EU. Residency rules use this value only as the initial location of the federation's first cluster, if that has the default trustDomain. Otherwise they use authority.locations, or the location that an author (a cluster that may change the federation) has signed, which `causewayctl cluster locate` changes. Empty: unknown.
  jurisdiction: ""
  # Distinguishes this cluster from another one of the same name. `causewayctl init --restore` sets it to the ID of the cluster that was backed up. Do not change it afterwards. Empty: the UID of the namespace kube-system.
  instanceID: ""
# SPIFFE trust domain of this cluster's certificates, without the scheme, for example mesh.example.org. Required unless issuer.create is true; the default then is `<cluster>.<federation>.causeway.internal`. With federation.members, federation.reference or join.tokenSecretName, it must be that name.
trustDomain: ""
# How clients reach pods of headless services. `Separate` (or empty): through the gateways; pod CIDRs may overlap. `Flat`: directly, by pod IP. A headless service that access rules restrict, or that has callerHeader, goes through the gateways with either value.
podNetwork: ""
access:
  # Who may call an export of this cluster that no enforced AccessPolicy in this cluster selects. `Deny`: nobody. `Allow` (or empty): every member. But if NetworkPolicies restrict ingress to the export's pods, nobody may call. Otherwise, if other exporters of the service have enforced AccessPolicies for it, those apply here too.
  default: ""
policyStore:
  # URLs of the etcd members, `https://host:port` each, 1 to 9. Required unless the federation has the built-in store; plain http is refused.
  endpoints: []
  # Secret in causeway-system with the policy store's CA (ca.crt) and this cluster's client certificate (tls.crt, tls.key).
  secretName: causeway-store
  # Has no effect: unsigned values in the policy store are always ignored.
  unsignedValues: Refuse
join:
  # Secret in causeway-system whose key `token` holds the output of `causewayctl token create`, or whose key `secret` holds the secret whose hash is in federation.members. With the built-in store, policyStore.endpoints then stays empty. Empty: causeway-join if federation.members is set, and otherwise none.
  tokenSecretName: ""
issuer:
  # Whether cert-manager creates a root CA for this cluster alone, in the Secret causeway-root, and an Issuer with it. Leave issuerRef.name empty then.
  create: false
issuerRef:
  # cert-manager issuer of the operator's and the gateways' certificates. Required unless issuer.create is true.
  name: ""
  # The issuer's kind: Issuer (in causeway-system), ClusterIssuer, or the kind of an external issuer. With a ClusterIssuer, every namespace can get a mesh certificate.
  kind: Issuer
  # The issuer's API group.
  group: cert-manager.io
# Members that this cluster contacts before it has read the policy store. If it loses its connection to the built-in store, it also tries the addresses of the seeds that run a voting member. Each has `cluster` and `addresses`; one in another trust domain also has `trustDomain` and `bundle` (PEM).
seeds: []
# CA certificates of other trust domains, each with `trustDomain` and `pem`. A CA is trusted only for its own domain.
trustBundles: []
authority:
  # The authors: the clusters from which this cluster accepts policies, drains and new members. This list overrides the signed list that `causewayctl authors` publishes. The exception is the federation's first cluster, where a list that names only that cluster does not override it. Empty: this cluster follows the signed list if it has federation.members, or has joined by token a federation that has authors. Otherwise it treats every member as an author.
  authors: []
  # Location of each cluster, with `cluster`, `region` and `jurisdiction`. Use the same list in every member. An entry overrides the location from the cluster's join token or from `causewayctl cluster locate`. A cluster without any location fails every residency rule that names regions or jurisdictions.
  locations: []
# Limits which clusters may export from a namespace, as entries `{namespace, clusters}`. Set it in an author (a cluster that may change the federation); see docs/reference/access.md. A namespace that no author limits is open to every member.
exporters: []
# Default routing rules for all members. Set them in an author (a cluster that may change the federation). A service takes each setting from here that none of its RoutingPolicies sets or resets. A residency rule here applies to every service, in addition to the service's own. This value takes most fields of a RoutingPolicy's spec; docs/reference/crds.md lists them.
defaults: {}
identity:
  # Lifetime of certificates, 1h to 2160h.
  duration: 24h
  # How long before expiry certificates are renewed, and so how long cert-manager may be down. At least 5m, and shorter than duration. For example, 96h with a duration of 168h lets cert-manager be down for a long weekend.
  renewBefore: 8h
  # Common name of the certificates, for issuers that require one, such as Vault. At most 64 characters. Empty: none.
  commonName: ""

operator:
  # Number of replicas. One is the leader, which sends route tables to the gateways; the others wait for its Lease.
  replicas: 2
  # Extra flags for causeway-operator; see docs/reference/flags.md.
  extraArgs: []
  # Requests and limits. GOMEMLIMIT is set to 90 % of limits.memory, if that is a whole number of Ki, Mi or Gi.
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
  # Further labels of the pods.
  podLabels: {}
  # Annotations of the pods.
  podAnnotations: {}
  # Node selector of the operators' pods, and of the pods of the chart's Helm hooks.
  nodeSelector: {}
  # Tolerations of the operators' pods, and of the pods of the chart's Helm hooks.
  tolerations: []
  # Affinity of the pods. The chart also asks the scheduler to spread them over nodes and zones where it can.
  affinity: {}
  podDisruptionBudget:
    # Replicas that must stay available during a voluntary disruption. With one replica, set 0, or node drains block.
    minAvailable: 1

gateway:
  # Number of replicas, 1 to 16. With autoscaling, this is the minimum.
  replicas: 2
  autoscaling:
    # Whether to create a HorizontalPodAutoscaler, which needs the metrics API. It cannot be combined with expose.addresses or expose.nodePorts. See docs/reference/networks.md.
    enabled: false
    # The maximum number of replicas, up to 16.
    maxReplicas: 8
    # The average CPU use of a replica that the autoscaler aims at. On a busy node a gateway may get no more than its CPU request, so set the request higher than this value.
    targetCPU: 700m
  # Whether the gateways relay tunnels between other members that cannot reach each other. See docs/reference/networks.md#transit.
  transit: false
  expose:
    # How other clusters reach the gateways: LoadBalancer or NodePort (a Service per replica), HostPort (the node's own port; the namespace must not enforce the Pod Security levels baseline or restricted), None (flat pod network: the pod's IP), Outbound (not at all: this cluster only dials out, and is called over its own tunnels).
    type: LoadBalancer
    # Port of the per-replica Services of type LoadBalancer and NodePort. With expose.shared, the first replica's port.
    port: 15443
    # NodePort only: fixed node ports, one for each replica in order. Empty: Kubernetes chooses.
    nodePorts: []
    # HostPort only: the port on the node. Gateways then never share a node.
    hostPort: 15443
    # Addresses to advertise instead of the discovered ones: `host` or `host:port`, one for each replica in order. An address without a port gets the replica's node port, host port or load balancer port, or else 15443. With NodePort, the chart refuses an address without a port unless expose.nodePorts is set.
    addresses: []
    # Annotations of the per-replica Services, or of the one Service with expose.shared, for example for the cloud's load balancer.
    annotations: {}
    # Further annotations for each replica's Service, one map for each replica in order, for example for static addresses. They override expose.annotations.
    replicaAnnotations: []
    # LoadBalancer only: one load balancer for all replicas, which gives each replica its own port, counting up from expose.port. It usually hides source addresses. Changing this changes the gateways' addresses.
    shared: false
    # CIDRs from which gateways accept a PROXY protocol header (version 1 or 2), at most 64: those of a load balancer that sends one. Empty: none.
    proxyProtocolFrom: []
    # IP family policy of the Services: SingleStack, PreferDualStack or RequireDualStack. Empty: PreferDualStack for NodePort, and SingleStack for LoadBalancer, because some clouds replace a load balancer when this setting changes.
    ipFamilyPolicy: ""
    # LoadBalancer only: class of the load balancer. Empty: the cluster's default.
    loadBalancerClass: ""
    # LoadBalancer only: CIDRs that may connect. Empty: all.
    loadBalancerSourceRanges: []
  serviceHealth:
    # Answer load balancers' health checks at the Service causeway-service-health, for each ServiceExport with the label federation.causeway.dev/health-path=true.
    enabled: false
    # Type of causeway-service-health: ClusterIP (behind your ingress), NodePort or LoadBalancer.
    type: ClusterIP
    # Annotations of causeway-service-health.
    annotations: {}
  # Minimum seconds for which a gateway accepts connections after SIGTERM, so that kube-proxy and peers can switch to another.
  shutdownDelaySeconds: 5
  # Seconds after SIGTERM up to which a gateway extends shutdownDelaySeconds if its cluster imports services, 0 to 300. The extension ends once no local TCP client has connected for half of this time, counted from SIGTERM at the earliest.
  maxShutdownDelaySeconds: 30
  # Seconds that open connections get to finish after the shutdown delay.
  drainSeconds: 30
  # Maximum seconds for which a new replica stays unready while it waits for other clusters to connect to it, 0 to 3600. Rolling updates wait meanwhile, and node drains may. Unused with expose.type None.
  peerWaitSeconds: 180
  # Seconds a replica must be ready before a rolling update goes on to the next. Kubernetes before 1.34 ignores it.
  minReadySeconds: 5
  # Extra flags for causeway-gateway; see docs/reference/flags.md.
  extraArgs: []
  # Requests and limits. GOMEMLIMIT is set to 90 % of limits.memory, if that is a whole number of Ki, Mi or Gi.
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}
  # Further labels of the pods.
  podLabels: {}
  # Annotations of the pods.
  podAnnotations: {}
  # Node selector of the pods.
  nodeSelector: {}
  # Tolerations of the pods.
  tolerations: []
  # Affinity of the pods. The chart also asks the scheduler to spread them over nodes and zones where it can.
  affinity: {}
  podDisruptionBudget:
    # Replicas that must stay available during a voluntary disruption. With one replica, set 0, or node drains block. With several replicas or with autoscaling, the value 1 makes the chart follow maxUnavailable instead.
    minAvailable: 1
    # Replicas that may be evicted at once, as a number or a percentage. It counts only while minAvailable is 1, and there are several replicas or autoscaling is on.
    maxUnavailable: 1

proxy:
  # HTTP proxy through which operators and gateways connect to other clusters and the policy store, as `http://host:port`. It must allow CONNECT to their ports. See docs/reference/networks.md. Empty: none.
  url: ""
  # Secret in causeway-system with the keys username and password, for Basic authentication. Empty: none.
  credentialsSecretName: ""
  # Hosts, domains and CIDRs that are reached directly, at most 64. The `.svc` names of the cluster's own Services are always reached directly.
  noProxy: []

store:
  # Whether this cluster runs a member of the built-in policy store; see docs/reference/policy-store.md. This cluster's entry in federation.members decides instead if the entry has `voter: true`, or a `revision` above 1. The member's data and the store's CA survive an uninstall.
  enabled: false
  # StorageClass of the member's volume. Cannot be changed later. Empty: the cluster's default.
  storageClass: ""
  # Size of the member's volume: the database's quota of 512 MiB, its log and snapshots. Cannot be changed here later.
  size: 4Gi
  # Without federation.members, whether this cluster's etcd member joins an existing built-in store. It is false in the federation's first cluster, which runs the first member. `causewayctl store grow` sets it.
  join: false
  # Only in the federation's first cluster: whether a recovery has replaced the store that this cluster founded. `causewayctl recover` sets it.
  recovered: false
  # Only in the federation's first cluster, without federation.members: the other clusters that run a member of the built-in store, at most 4. `causewayctl store grow` sets it. Removing a name does not remove a voting member.
  members: []
  # Requests and limits. GOMEMLIMIT is set to 90 % of limits.memory, if that is a whole number of Ki, Mi or Gi.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  # Further labels of the pod.
  podLabels: {}
  # Annotations of the pod.
  podAnnotations: {}
  # Node selector of the pod.
  nodeSelector: {}
  # Tolerations of the pod.
  tolerations: []
  # Affinity of the pod.
  affinity: {}
  podDisruptionBudget:
    # Whether to block the eviction of this cluster's voting member if the store would lose its quorum and a RoutingPolicy lets only one cluster serve a service (spec.active). With false, the node can be drained, and such services may stop until the member is back.
    enabled: true

dns:
  # Whether to run CoreDNS for the zone clusterset.local; see docs/reference/dns.md. Run `causewayctl dns remove` before you turn it off.
  enabled: true
  # Image of CoreDNS, 1.12.2 or newer, with its tag or digest.
  image: registry.k8s.io/coredns/coredns:v1.14.6
  # Replicas, 1 or more.
  replicas: 2
  # Seconds for which clients may cache an answer, "no such name" included, 0 to 3600. The name of a new export may take that much longer to resolve.
  ttlSeconds: 1
  # Fixed address of the Service causeway-dns, for a forwarding rule that you manage yourself. Cannot be changed later. Empty: Kubernetes chooses.
  clusterIP: ""
  # Requests and limits. GOMEMLIMIT is set to 90 % of limits.memory, if that is a whole number of Ki, Mi or Gi.
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 170Mi}
  # Further labels of the pods.
  podLabels: {}
  # Annotations of the pods.
  podAnnotations: {}
  # Node selector of the pods.
  nodeSelector: {}
  # Tolerations of the pods.
  tolerations: []
  # Affinity of the pods. The chart also asks the scheduler to spread them over nodes and zones where it can.
  affinity: {}
  podDisruptionBudget:
    # Replicas that must stay available during a voluntary disruption. With one replica, set 0, or node drains block.
    minAvailable: 1

drills:
  # Methods by which failover drills with the fault BlackHole or Loss may drop traffic in this cluster: any of `SocketFilter`, `MinTTL` and `HeldBytes`, or `[None]`. If none works, drills that need one are refused. See docs/reference/drills.md. Empty: all.
  faultMeans: []

admin:
  # Whether the admin ports serve only health and metrics on the pods' addresses. Their JSON API then needs a port-forward, so that RBAC decides who reads it; causewayctl makes one by itself. Set false under a sandboxed runtime such as gVisor, whose port-forward does not reach loopback.
  loopbackOnly: true

networkPolicy:
  # Whether to restrict who may connect to operators, gateways, DNS servers and the member of the built-in store. Needs a network plugin that enforces NetworkPolicy.
  enabled: true
  # Whether the NetworkPolicies also let Causeway's pods connect to any address, so that they work under a default-deny policy. `helm upgrade` does not add this rule if the installed policies lack it and another NetworkPolicy in causeway-system has egress rules. Set false if you restrict their egress yourself; see docs/reference/networks.md.
  egress: true
  # NetworkPolicy peers that may call imported services, through the gateways' egress ports (20000 to 29999). Default: every pod of this cluster. An empty list is refused; see docs/reference/gitops.md for how to admit nobody, or any address.
  clientFrom:
    - namespaceSelector: {}
  # NetworkPolicy peers, such as your Prometheus, that may read the admin ports of operators, gateways and DNS servers (plain HTTP, read only). With admin.loopbackOnly, these ports serve them only health and metrics. causewayctl needs no entry, because it can use a port-forward. Empty: all.
  adminFrom: []
  # With adminFrom, whether clientFrom is limited to the gateways' ports 20000 to 29999 by a port range. Set false if your network plugin ignores endPort (Cilium before 1.16); clientFrom can then reach the gateways' admin port too.
  portRanges: true
  # NetworkPolicy peers that may query the DNS servers, besides the operators. Empty: all, because the cluster's DNS may ask from a node's address.
  dnsFrom: []

podMonitor:
  # Whether to create PodMonitors for the Prometheus operator. If cluster.name is set, every series gets it as the label `observer`.
  enabled: false
  # How often metrics are read.
  interval: 30s
  # Labels by which your Prometheus selects PodMonitors.
  labels: {}

prometheusRule:
  # Whether to create a PrometheusRule with config/prometheus/causeway-rules.yaml, which docs/reference/metrics.md explains.
  enabled: false
  # Labels by which your Prometheus selects PrometheusRules.
  labels: {}

dashboards:
  # Whether to create a ConfigMap for each Grafana dashboard in config/grafana, for Grafana's sidecar to load.
  enabled: false
  # Namespace of the dashboards' ConfigMaps; empty is the release's. Set it if the sidecar watches only Grafana's own.
  namespace: ""
  # Labels by which the sidecar selects dashboards; empty is `grafana_dashboard: "1"`.
  labels: {}
  # Annotations of the dashboards' ConfigMaps, such as the one that names a folder.
  annotations: {}

tracing:
  # URL of the OpenTelemetry collector to which gateways send spans, such as `http://otel-collector.observability:4318`. See docs/reference/traces.md. Empty: no tracing.
  endpoint: ""
  # OTLP transport: `http/protobuf` (usually port 4318) or `grpc` (4317).
  protocol: http/protobuf
  # Share of connections, and of requests without a traceparent, that start a trace, 0 to 1. Other requests follow their traceparent's sampled flag.
  sampleRatio: 0.01
  # Maximum traces per second in one gateway, 1 to 1000000. The limit applies separately to the traces that the gateway starts, those that it continues from local clients, and those that it continues from other clusters.
  maxPerSecond: 100
  # Secret whose key `headers` holds the headers for the collector, as `name=value,name=value`. Empty: none.
  headersSecretName: ""
  # Secret whose key `ca.crt` verifies an https endpoint. Required for https, because the image has no root certificates.
  caSecretName: ""
  # Further OTEL_* environment variables of the gateways, such as OTEL_RESOURCE_ATTRIBUTES. They override those that the other tracing values set, and are unused without tracing.endpoint.
  env: {}

accessLog:
  # Whether gateways write a JSON access log to standard output. See docs/reference/traces.md.
  enabled: false
  # Share of requests and connections that is logged, 0 to 1. Whatever is traced is logged too.
  sampleRatio: 0.01

hooks:
  # Whether `helm upgrade` stops, before it changes anything, if it would skip a release, change the volume of the built-in store, or treat an object differently. The Job causeway-check-upgrade logs what to do.
  checkUpgrade: true
  # Set this to the installed release, such as 0.10.0, to accept the changes of behaviour that hooks.checkUpgrade lists. The changes of a later upgrade must be accepted again.
  acceptChangesSince: ""
  # Whether `helm upgrade` first updates Causeway's CRDs. Helm itself never does.
  crds: true
  # Whether install and upgrade also update Multi-Cluster Services (MCS) CRDs that do not serve both v1beta1 and v1alpha1. Their objects are kept. It needs hooks.crds. Off by default, because other software may own these CRDs.
  upgradeMCS: false
  # Whether an uninstall first leaves the federation and removes the objects that the operator created, its finalizers, and the rule from `causewayctl dns install`. The hook fails, and so stops the uninstall, if there are other members and this cluster is the only author or runs a voting member of the built-in store. It also fails while a bound Service reaches its own pods only through the gateways; run `causewayctl unbind` first.
  cleanup: true
  # Further annotations of the objects of the chart's Helm hooks. Keys under helm.sh are refused.
  annotations: {}
  # Further labels of the hooks' pods.
  podLabels: {}
  # Annotations of the hooks' pods.
  podAnnotations: {}
