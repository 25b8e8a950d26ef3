---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: routingpolicies.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: RoutingPolicy
    listKind: RoutingPolicyList
    plural: routingpolicies
    shortNames:
    - rpol
    singular: routingpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.conditions[?(@.type=="Published")].status
      name: Published
      type: string
    - jsonPath: .spec.regions
      name: Regions
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.order
      name: Order
      priority: 1
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Accepted")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .status.active.cluster
      name: Active
      priority: 1
      type: string
    - jsonPath: .status.active.phase
      name: Phase
      priority: 1
      type: string
    - jsonPath: .status.active.promotion
      name: Promotion
      priority: 1
      type: integer
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          RoutingPolicy decides which clusters receive the calls to services of its namespace. Clients of a
          headless service choose their pod themselves. Apply the policy in an author, which is a cluster
          that may change the federation. It then takes effect in all clusters. An EffectivePolicy shows
          the version in use.

          A service takes each setting from the most specific policy that sets it: by name, then by label,
          then the whole namespace, then spec.defaults of a MeshFederation. A field's default applies only
          if none of them sets it. The residency rules of every matching policy apply.

          If equally specific policies disagree on a setting, the one with the lowest status.order wins
          that setting. For active, the highest promotion wins. The losers report Accepted=False, reason
          Conflict, and their other settings still apply. If several authors have a policy of the same
          name, the oldest supplies the settings, and equal copies are no conflict.

          If the operator rejects a change, the last published version stays in effect.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec selects services and sets their rules.
            properties:
              active:
                description: |-
                  active lets exactly one cluster serve the policy's services. Gateways refuse calls to those
                  services in every other cluster, and end the connections that are open there. Clients that bypass
                  the gateways are not stopped. Nothing fails over until you change active.cluster and raise
                  active.promotion. A change of this field skips rollout waves and is never rolled back.
                properties:
                  cluster:
                    description: |-
                      cluster is the member that serves. Changing it is a promotion, for which you must also raise
                      promotion. The old cluster is first fenced, so that gateways refuse calls to it, and then the new
                      one starts serving.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  lease:
                    description: |-
                      lease is how long the active cluster keeps serving while it is cut off from the policy store or
                      its operator is down, 5s to 10m. If the old cluster does not answer during a promotion, the new
                      one waits about this long before it serves. Default: 30s.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: lease must lie between 5s and 10m
                      rule: duration(self) >= duration('5s') && duration(self) <=
                        duration('10m')
                  paused:
                    description: |-
                      paused fences the active cluster too, so that no cluster serves, for example while you promote
                      its database. If you pause a cluster that is already serving, you must raise promotion to let it
                      serve again.
                    type: boolean
                  promotion:
                    default: 1
                    description: |-
                      promotion numbers the promotions, from 1. Another cluster starts serving only if you raise this
                      number, so an old manifest is refused. If you delete this policy, the other clusters stay fenced.
                      `causewayctl unfence` lifts the fence.
                    format: int32
                    minimum: 1
                    type: integer
                  skipDial:
                    description: |-
                      skipDial lets a promotion go ahead even if the new cluster's pods do not answer or fail the
                      health check, or if services that follow this one through near fail their checks there. Use it
                      for a standby that works only once it is promoted. It skips no other safety check.
                    type: boolean
                required:
                - cluster
                type: object
              beyondLatency:
                description: |-
                  beyondLatency is how regions beyond maxAddedLatency are treated. Shed, the default, sends them no
                  calls, so clients are refused if no nearer cluster can serve them. Serve keeps those regions as a
                  last resort.
                enum:
                - Shed
                - Serve
                type: string
              callers:
                description: |-
                  callers gives some calling clusters their own order or weights, in at most 8 entries. A calling
                  cluster uses the first entry that matches it. A cluster that matches none uses this policy's
                  order or weights outside this list, or else the default order. It inherits no order from a
                  broader policy.
                items:
                  description: CallerOrder is the order or the weights for some calling
                    clusters.
                  properties:
                    clusterWeights:
                      description: |-
                        clusterWeights splits these callers' connections between clusters. It works like
                        spec.clusterWeights.
                      items:
                        description: ClusterWeight is a cluster's share of new connections,
                          beside the others' weights.
                        properties:
                          cluster:
                            description: cluster is the member's name.
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a cluster name must be a DNS label: lower-case
                                letters, digits and ''-'', beginning and ending with
                                a letter or digit'
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                          weight:
                            description: |-
                              weight is the cluster's relative share. With 0, the cluster gets only the traffic that the
                              clusters with a weight cannot take.
                            format: int32
                            maximum: 1000
                            minimum: 0
                            type: integer
                        required:
                        - cluster
                        - weight
                        type: object
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-map-keys:
                      - cluster
                      x-kubernetes-list-type: map
                    clusters:
                      description: clusters is the order of clusters for these callers.
                        It works like spec.clusters.
                      items:
                        description: ClusterName is a member's name.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a cluster name must be a DNS label: lower-case
                            letters, digits and ''-'', beginning and ending with a
                            letter or digit'
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                      - message: each cluster may stand only once in clusters
                        rule: self.all(a, self.exists_one(b, a == b))
                    from:
                      description: from selects the calling clusters.
                      properties:
                        clusters:
                          description: clusters selects clusters by name.
                          items:
                            description: ClusterName is a member's name.
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a cluster name must be a DNS label: lower-case
                                letters, digits and ''-'', beginning and ending with
                                a letter or digit'
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                        regions:
                          description: regions selects all clusters in these regions.
                          items:
                            description: |-
                              RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                              and '.', beginning and ending with a letter or digit (a label value).
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a region must look like a label value: letters,
                                digits, ''-'', ''_'' and ''.'', beginning and ending
                                with a letter or digit'
                              rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                      type: object
                      x-kubernetes-validations:
                      - message: from must name a region or a cluster
                        rule: (has(self.regions) && size(self.regions) > 0) || (has(self.clusters)
                          && size(self.clusters) > 0)
                    regionWeights:
                      description: |-
                        regionWeights splits these callers' connections between regions. It works like
                        spec.regionWeights.
                      items:
                        description: RegionWeight is a region's share of new connections,
                          beside the others' weights.
                        properties:
                          region:
                            description: region is the region's name.
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a region must look like a label value: letters,
                                digits, ''-'', ''_'' and ''.'', beginning and ending
                                with a letter or digit'
                              rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                          weight:
                            description: |-
                              weight is the region's relative share. With 0, the region gets only the traffic that the regions
                              with a weight cannot take.
                            format: int32
                            maximum: 1000
                            minimum: 0
                            type: integer
                        required:
                        - region
                        - weight
                        type: object
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-map-keys:
                      - region
                      x-kubernetes-list-type: map
                    regions:
                      description: regions is the order of regions for these callers.
                        It works like spec.regions.
                      items:
                        description: |-
                          RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                          and '.', beginning and ending with a letter or digit (a label value).
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a region must look like a label value: letters,
                            digits, ''-'', ''_'' and ''.'', beginning and ending with
                            a letter or digit'
                          rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                      - message: each region may stand only once in regions
                        rule: self.all(a, self.exists_one(b, a == b))
                    unlisted:
                      description: |-
                        unlisted is what these callers do with clusters that this entry does not name. Last tries them
                        last, and Never sends them no calls. Default: the value of spec.unlisted.
                      enum:
                      - Last
                      - Never
                      type: string
                  required:
                  - from
                  type: object
                  x-kubernetes-validations:
                  - message: an entry of callers needs exactly one of regions, regionWeights,
                      clusters and clusterWeights
                    rule: '[has(self.regions), has(self.regionWeights), has(self.clusters),
                      has(self.clusterWeights)].exists_one(set, set)'
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              clusterWeights:
                description: |-
                  clusterWeights splits new connections between clusters by weight, instead of an order. On HTTP
                  and gRPC ports, it splits requests. Clusters that are not listed are treated like those with
                  weight 0, unless unlisted is Never.
                items:
                  description: ClusterWeight is a cluster's share of new connections,
                    beside the others' weights.
                  properties:
                    cluster:
                      description: cluster is the member's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a cluster name must be a DNS label: lower-case letters,
                          digits and ''-'', beginning and ending with a letter or
                          digit'
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    weight:
                      description: |-
                        weight is the cluster's relative share. With 0, the cluster gets only the traffic that the
                        clusters with a weight cannot take.
                      format: int32
                      maximum: 1000
                      minimum: 0
                      type: integer
                  required:
                  - cluster
                  - weight
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - cluster
                x-kubernetes-list-type: map
              clusters:
                description: |-
                  clusters is an order of preference by cluster, instead of regions. Clusters that are not listed
                  are tried last, unless unlisted is Never. A name that no member has gets no calls, and gives
                  Accepted=False, reason UnknownCluster.
                items:
                  description: ClusterName is a member's name.
                  maxLength: 63
                  minLength: 1
                  type: string
                  x-kubernetes-validations:
                  - message: 'a cluster name must be a DNS label: lower-case letters,
                      digits and ''-'', beginning and ending with a letter or digit'
                    rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each cluster may stand only once in clusters
                  rule: self.all(a, self.exists_one(b, a == b))
              connectionDrain:
                description: |-
                  connectionDrain is how long open connections stay with a cluster that no longer gets new ones, 1s
                  to 24h. Gateways then close each connection in a pause between requests, and at the latest after
                  2.5 times this period. With Never, gateways close no connection to move it to another cluster,
                  even after a recovery. Default: the gateways' --connection-drain.
                maxLength: 32
                type: string
                x-kubernetes-validations:
                - message: connectionDrain must be Never, or lie between 1s and 24h
                  rule: self == 'Never' || self.matches('^([0-9]+([.][0-9]+)?(s|m|h))+$')
                    && duration(self) >= duration('1s') && duration(self) <= duration('24h')
              degraded:
                description: |-
                  degraded is what happens when a cluster or pod answers, but serves clearly worse than another.
                  MoveOnFailure, the default, acts on failures and missed objectives. On a plain TCP port, or a
                  port that has writes or gRPC calls, failures count against a cluster only if at least half of the
                  connections, the reads or the writes fail. Move also acts on fewer failures, slow answers and
                  unexpected statuses. Report only reports the problem, although gateways still avoid a cluster or
                  pod that refuses connections. With the mode Advise or Manual, calls stay in a degraded cluster as
                  with Report, but gateways still avoid degraded pods. With ClientIP affinity and no http.session,
                  slow or failed answers move no calls to another cluster.
                enum:
                - MoveOnFailure
                - Move
                - Report
                type: string
              failback:
                description: 'failback says whether traffic returns by itself to a
                  cluster that has failed. Default: it does.'
                properties:
                  after:
                    description: |-
                      after is how long a failure must last before the cluster has to await a manual failback, 5s to
                      1h. The time runs only while another cluster works and can take over the calls. Default: 10s.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: after must lie between 5s and 1h
                      rule: duration(self) >= duration('5s') && duration(self) <=
                        duration('1h')
                  mode:
                    description: |-
                      mode is Manual or Automatic. With Manual, a cluster that was receiving calls and has failed for
                      the time failback.after awaits failback: it gets calls only as a last resort until you run
                      `causewayctl failback` or raise failback.release. With Automatic, traffic returns by itself (see
                      spill.dwell).
                    enum:
                    - Automatic
                    - Manual
                    type: string
                  release:
                    description: |-
                      release is a counter. Raising it releases all clusters that are awaiting failback under this
                      policy, so that traffic returns to them. The operator first runs a preflight check, and refuses
                      the release if a cluster fails it, unless the clusters that now get the calls are failing too.
                      `causewayctl failback` raises the counter. Lowering it does nothing.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  skipChecks:
                    description: skipChecks makes the operator skip the preflight
                      check when you raise release.
                    type: boolean
                required:
                - mode
                type: object
              failureCodes:
                description: |-
                  failureCodes are further HTTP statuses that count as failures, and so can move traffic: at most 32
                  different ones, each from 400 to 599. Every 5xx status except 501 and 505 counts already. An
                  unlisted 429 does not count against a cluster, because it may be a quota.
                items:
                  description: HTTPStatusCode is the status of a failed response,
                    400 to 599.
                  format: int32
                  maximum: 599
                  minimum: 400
                  type: integer
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              http:
                description: |-
                  http sets the timeouts and retries of requests. It applies to the TCP ports whose
                  appProtocol is http, http2, h2c, grpc, grpc-web, kubernetes.io/h2c or kubernetes.io/ws,
                  in any letter case. It has no effect on other ports, on headless services, or on an
                  export that is marked Passthrough.
                properties:
                  perTryTimeout:
                    description: |-
                      perTryTimeout limits each attempt from the end of the request to the response headers, 1ms to
                      24h. An attempt that times out is retried if retries allows it. If the last attempt times out and
                      no pod has answered, the request gets 504. Default: the gateway's --http-response-timeout, which
                      by default sets no limit.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: perTryTimeout must lie between 1ms and 24h
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('24h')
                  reads:
                    description: |-
                      reads are the gRPC calls and POSTs that change nothing, at most 64 entries. Gateways retry them
                      and fail them over like GET requests, so they may run twice. Default: none.
                    items:
                      description: 'HTTPRead names calls that change nothing: those
                        of a gRPC service, or the POSTs to a path.'
                      properties:
                        method:
                          description: 'method is one method of the service. Default:
                            all of them.'
                          maxLength: 256
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          type: string
                        path:
                          description: path is the path of a POST as the pod gets
                            it, without a query or a wildcard.
                          maxLength: 256
                          pattern: ^/[-A-Za-z0-9/._~!$&'()+,;=:@%]*$
                          type: string
                        prefix:
                          description: |-
                            prefix also covers the paths below path: /search covers /search/books, and not
                            /search-and-delete. Default false.
                          type: boolean
                        service:
                          description: service is a gRPC service with its package,
                            such as shop.v1.Catalog.
                          maxLength: 256
                          pattern: ^[A-Za-z_][A-Za-z0-9_.]*$
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: set either service, for gRPC, or path
                        rule: has(self.service) != has(self.path)
                      - message: 'method is a gRPC method, and needs service: a path
                          always covers POST'
                        rule: '!has(self.method) || has(self.service)'
                      - message: 'prefix needs path: leave method out to cover a whole
                          gRPC service'
                        rule: '!has(self.prefix) || has(self.path)'
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  retries:
                    description: |-
                      retries says when the gateway sends a request again after a pod may have seen it. Only idempotent
                      requests with a body of up to 16 KiB are retried: GET, HEAD, OPTIONS, TRACE, PUT, DELETE, any
                      request with an Idempotency-Key header, and those listed in reads. Without ClientIP affinity, a
                      retry goes first to another pod of the same cluster. Only GET, HEAD, OPTIONS, TRACE and those
                      listed in reads can then go to another cluster. A response with a Retry-After other than 0 is not
                      retried. Default: up to 2 retries, after a broken connection, after perTryTimeout, and on 502,
                      503 and 504.
                    properties:
                      attempts:
                        description: |-
                          attempts is how many retries may follow the first attempt, 0 to 10. With 0, retries are off. A
                          request is not retried again once its connection to a pod has broken twice. Default 2.
                        format: int32
                        maximum: 10
                        minimum: 0
                        type: integer
                      backoff:
                        description: |-
                          backoff is the minimum wait before each retry, 1ms to 1m. With 0s, the default, some retries still
                          wait briefly.
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                        type: string
                        x-kubernetes-validations:
                        - message: backoff must be 0s or lie between 1ms and 1m
                          rule: duration(self) == duration('0s') || duration(self)
                            >= duration('1ms') && duration(self) <= duration('1m')
                      codes:
                        description: |-
                          codes are the response statuses that are retried: at most 32 different ones, each from 400 to
                          599. Broken connections and attempts that time out are retried whatever the list holds, so an
                          empty list retries only those. No status is retried if the Service has ClientIP affinity and the
                          policy has no session. Default [502, 503, 504].
                        items:
                          description: HTTPStatusCode is the status of a failed response,
                            400 to 599.
                          format: int32
                          maximum: 599
                          minimum: 400
                          type: integer
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: set
                    type: object
                  session:
                    description: |-
                      session sends the requests of one user to the same pod. Failures, drains, routing rules and
                      scaling can move them. Default: no sessions, so each request can go to any pod unless the Service
                      has ClientIP affinity.
                    properties:
                      cookie:
                        description: |-
                          cookie is the name of a cookie that the gateway sets. A cookie of that name that the application
                          sets is left alone. Unlike a session by header, a session by cookie stays with its pod when pods
                          are added.
                        maxLength: 64
                        pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                        type: string
                      header:
                        description: |-
                          header is the name of a request header that identifies the user. A hash of its value chooses the
                          cluster and the pod, so some users move when pods are added. A request whose value is missing or
                          longer than 1 KiB has no session.
                        maxLength: 64
                        pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                        type: string
                      partitioned:
                        description: |-
                          partitioned keeps the cookie working in a frame where browsers block third-party cookies.
                          Set it if the application's own cookie has that attribute. It needs secure. Default false.
                        type: boolean
                      sameSite:
                        description: |-
                          sameSite is the cookie's SameSite attribute. A site that runs in a frame of another, or
                          logs in by a cross-site POST, needs None, which needs secure. Default: no attribute.
                        enum:
                        - Strict
                        - Lax
                        - None
                        maxLength: 6
                        type: string
                      secure:
                        description: secure has browsers send the cookie over HTTPS
                          only. Default false.
                        type: boolean
                    type: object
                    x-kubernetes-validations:
                    - message: set either header, which callers send, or cookie, which
                        the gateway sets
                      rule: has(self.header) != has(self.cookie)
                    - message: 'secure, sameSite and partitioned are attributes of
                        a cookie: remove them from a session by header'
                      rule: has(self.cookie) || !(has(self.secure) && self.secure
                        || has(self.sameSite) || has(self.partitioned) && self.partitioned)
                    - message: 'browsers drop a cookie with sameSite None or partitioned
                        unless it is secure: set secure to true'
                      rule: has(self.secure) && self.secure || !(has(self.sameSite)
                        && self.sameSite == 'None' || has(self.partitioned) && self.partitioned)
                  timeout:
                    description: |-
                      timeout limits a request from its headers to the end of its response, over all attempts, 1ms to
                      24h. It covers streamed responses, such as server-sent events and gRPC streams, but not
                      connections that become plain TCP, such as WebSocket or NTLM. A request that times out gets 504,
                      or DeadlineExceeded in gRPC. A response that has already begun is cut off. Default: no limit.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: 'timeout must lie between 1ms and 24h: leave it out
                        for no bound'
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('24h')
                type: object
                x-kubernetes-validations:
                - message: perTryTimeout must not lie above timeout, which covers
                    all tries
                  rule: '!has(self.timeout) || !has(self.perTryTimeout) || duration(self.perTryTimeout)
                    <= duration(self.timeout)'
                - message: 'retries.backoff must lie below timeout: no retry could
                    begin in time'
                  rule: '!has(self.timeout) || !has(self.retries) || !has(self.retries.backoff)
                    || duration(self.retries.backoff) < duration(self.timeout)'
              maxAddedLatency:
                description: |-
                  maxAddedLatency is the longest acceptable round-trip time from the calling cluster to another
                  region, 1ms to 10s. A region whose round-trip time has not been measured counts as within the
                  limit. Default: no limit.
                pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                type: string
                x-kubernetes-validations:
                - message: maxAddedLatency must lie between 1ms and 10s
                  rule: duration(self) >= duration('1ms') && duration(self) <= duration('10s')
              maxRecordAge:
                description: |-
                  maxRecordAge is the maximum age of a cluster's health records, 10s to 168h. A cluster renews them
                  about every second, so they age while its operators or its links are down. A cluster with older
                  records gets no calls from other clusters, even if it is the last one. Its own clients keep
                  calling it. Default: no limit.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: maxRecordAge must lie between 10s and 168h
                  rule: duration(self) >= duration('10s') && duration(self) <= duration('168h')
              mode:
                description: |-
                  mode selects whether partial failures move traffic. Automatic, the default, moves traffic away
                  from clusters that have too few ready pods or are degraded (see spill and degraded). Manual does
                  neither. Advise does neither, but reports the moves that unready pods, a failed health check or a
                  bad link would cause. In every mode, calls leave a cluster that has no ready pod or cannot be
                  reached, and return by themselves. To prevent the return, set failback.mode to Manual.
                enum:
                - Automatic
                - Advise
                - Manual
                type: string
              near:
                description: |-
                  near names up to 16 dependencies that the policy's services follow, each as "name" or
                  "namespace/name". A cluster is near if, for every dependency, a cluster in its own region is a
                  first choice for its calls. With weights, every cluster that has a weight above 0 is a first
                  choice. Among the healthy clusters, the near ones get the calls first, unless their weight is 0.
                  The services can therefore move when a dependency fails over, is drained or is promoted. If no
                  healthy cluster is near, the order of clusters does not change.
                items:
                  description: NearService is a service of the policy's namespace
                    by its name, or any as "namespace/name".
                  maxLength: 127
                  type: string
                  x-kubernetes-validations:
                  - message: an entry of near must be a service's name or namespace/name,
                      such as postgres or data/postgres, without a port or a domain
                    rule: self.matches('^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/)?[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              objectives:
                description: |-
                  objectives are the services' availability and latency objectives. They give each service an error
                  budget. While clients spend that budget too fast, rollouts begin no further wave, and drills of
                  the service are refused or aborted. The objectives also affect when a cluster counts as degraded.
                properties:
                  availability:
                    description: |-
                      availability is the share of calls that must succeed, from 90% to 99.999%. A call is a request on
                      an HTTP or gRPC port, and a connection or UDP flow on any other port.
                    maxLength: 7
                    type: string
                    x-kubernetes-validations:
                    - message: availability must be written in percent from 90% to
                        99.999%, such as 99.9%
                      rule: self.matches('^9[0-9]([.][0-9]{1,3})?%$')
                  latencyOf:
                    description: |-
                      latencyOf is the time that latencyP99 limits in error budgets, and that rollout.maxLatency limits.
                      Connection, the default, is the time until a pod accepts the call. Response is the time until an
                      HTTP or gRPC response begins. With Response, late responses can also fail a drill. A degraded
                      cluster's slow answers can count in both cases.
                    enum:
                    - Connection
                    - Response
                    type: string
                  latencyP99:
                    description: |-
                      latencyP99 is the objective for the p99 latency, 1ms to 1m. With degraded: MoveOnFailure, the
                      default, an answer that takes longer counts as a failure when gateways compare clusters. In the
                      mode Automatic, calls can therefore move to a faster cluster.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: latencyP99 must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
                type: object
                x-kubernetes-validations:
                - message: latencyOf needs latencyP99
                  rule: '!has(self.latencyOf) || has(self.latencyP99)'
              onPartition:
                description: |-
                  onPartition is how a calling cluster treats a cluster that it cannot reach directly, because the
                  link, the gateways or the whole cluster are down. A failed control plane alone does not count.

                  Demote, the default, tries that cluster last. Keep leaves it in its place in the order, although
                  gateways still avoid connections that they know to be down. Withdraw sends it no calls, not even
                  through a third cluster, so calls fail at once if no other cluster is left. WithdrawWithQuorum
                  acts like Demote, and like Withdraw once more than half of the other clusters cannot reach that
                  cluster. In a federation of two clusters, it equals Withdraw.
                enum:
                - Keep
                - Demote
                - Withdraw
                - WithdrawWithQuorum
                type: string
              priority:
                description: |-
                  priority decides when the calling cluster refuses calls after a failover, if no cluster has spare
                  capacity. Low is refused above 100% of the capacity, Normal, the default, above 125%, and High
                  never. This needs the annotation federation.causeway.dev/endpoint-connections on the exports.
                  Under a bandwidth limit, bulk transfers of High, Normal and Low share in the ratio 16:4:1.
                enum:
                - High
                - Normal
                - Low
                type: string
              regionWeights:
                description: |-
                  regionWeights splits new connections between regions by weight, instead of an order. On HTTP and
                  gRPC ports, it splits requests. Regions that are not listed are treated like those with weight 0,
                  unless unlisted is Never.
                items:
                  description: RegionWeight is a region's share of new connections,
                    beside the others' weights.
                  properties:
                    region:
                      description: region is the region's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a region must look like a label value: letters,
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
                        rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                    weight:
                      description: |-
                        weight is the region's relative share. With 0, the region gets only the traffic that the regions
                        with a weight cannot take.
                      format: int32
                      maximum: 1000
                      minimum: 0
                      type: integer
                  required:
                  - region
                  - weight
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - region
                x-kubernetes-list-type: map
              regions:
                description: |-
                  regions is the order of preference, best first, without repeats. The client's own region gets no
                  special treatment. Regions that are not listed are tried last, unless unlisted is Never. A
                  region without a member gets no calls, and gives Accepted=False, reason UnknownRegion. Default: the
                  client's cluster, then its region, then the region with the lowest round-trip time.
                items:
                  description: |-
                    RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                    and '.', beginning and ending with a letter or digit (a label value).
                  maxLength: 63
                  minLength: 1
                  type: string
                  x-kubernetes-validations:
                  - message: 'a region must look like a label value: letters, digits,
                      ''-'', ''_'' and ''.'', beginning and ending with a letter or
                      digit'
                    rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each region may stand only once in regions
                  rule: self.all(a, self.exists_one(b, a == b))
              reset:
                description: |-
                  reset names up to 32 settings that keep their built-in defaults, whatever a broader policy sets,
                  such as http.timeout, spill.floor or near. The name "order" stands for regions, clusters, their
                  weights, callers and unlisted. An unknown name gives Accepted=False, and the message lists the
                  valid names. Do not name a setting that this policy also sets.
                items:
                  maxLength: 64
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              residency:
                description: |-
                  residency restricts which clusters may call and serve the services. It uses the location that an
                  author cluster has signed for each cluster, unless spec.authority.locations of the MeshFederation
                  has an entry for that cluster. A cluster without a location fails every rule on regions or
                  jurisdictions.
                properties:
                  allowedJurisdictions:
                    description: |-
                      allowedJurisdictions are the only jurisdictions that may call or serve the services, for
                      example ["EU"]. Default: all.
                    items:
                      description: |-
                        JurisdictionName is a legal space, for example EU: 1 to 63 characters, as
                        spec.authority.locations writes it.
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  allowedRegions:
                    description: 'allowedRegions are the only regions that may call
                      or serve the services. Default: all.'
                    items:
                      description: |-
                        RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                        and '.', beginning and ending with a letter or digit (a label value).
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a region must look like a label value: letters,
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
                        rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  deniedJurisdictions:
                    description: |-
                      deniedJurisdictions are jurisdictions that may not call or serve the services. A cluster whose
                      location has no jurisdiction is denied too.
                    items:
                      description: |-
                        JurisdictionName is a legal space, for example EU: 1 to 63 characters, as
                        spec.authority.locations writes it.
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  deniedRegions:
                    description: deniedRegions are regions that may not call or serve
                      the services.
                    items:
                      description: |-
                        RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                        and '.', beginning and ending with a letter or digit (a label value).
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a region must look like a label value: letters,
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
                        rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  maxPolicyAge:
                    description: |-
                      maxPolicyAge is how long a cluster that has lost the policy store, and may have missed a
                      tighter rule, keeps calling and serving the services, 1m to 168h. Default: no limit.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxPolicyAge must lie between 1m and 168h
                      rule: duration(self) >= duration('1m') && duration(self) <=
                        duration('168h')
                type: object
                x-kubernetes-validations:
                - message: 'a residency must allow or deny a region or jurisdiction,
                    or set maxPolicyAge: remove it if it has no rule'
                  rule: has(self.allowedRegions) || has(self.deniedRegions) || has(self.allowedJurisdictions)
                    || has(self.deniedJurisdictions) || has(self.maxPolicyAge)
              rollout:
                description: |-
                  rollout applies a change of this policy in waves of calling clusters, and rolls it back
                  everywhere if a gate (maxErrorRate or maxLatency) fails. An edit that tightens residency or
                  changes active skips the waves, and is not rolled back. Default: a change applies in all clusters
                  at once.
                properties:
                  bake:
                    default: 1m
                    description: |-
                      bake is how long a wave is observed after its clusters have the change, 0s to 24h. With
                      maxErrorRate or maxLatency, a wave is observed for at least 20s. Default 1m.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: bake must lie between 0s and 24h
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('24h')
                  maxErrorRate:
                    description: |-
                      maxErrorRate is the share of calls that may fail for the clients of each cluster that has the
                      change, such as "1%" or "0.5%". Exceeding it for 5s, after the first 10s, rolls the change back. A
                      call is a request on an HTTP or gRPC port, and a connection or UDP flow on any other port.
                      Default: no limit.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  maxLatency:
                    description: |-
                      maxLatency is the limit on the p99 time until a pod accepts a call, for the clients of each
                      cluster that has the change, 1ms to 1m. Exceeding it for 5s, after the first 10s, rolls the change
                      back. With objectives.latencyOf: Response, it also limits the time until a response begins.
                      Default: no limit.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxLatency must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
                  waves:
                    description: |-
                      waves are the groups of clusters, in order. Clusters that no wave names form a last
                      wave.
                    items:
                      description: RolloutWave names clusters.
                      properties:
                        clusters:
                          description: clusters are the clusters that belong to the
                            wave by name.
                          items:
                            description: ClusterName is a member's name.
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a cluster name must be a DNS label: lower-case
                                letters, digits and ''-'', beginning and ending with
                                a letter or digit'
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: set
                        regions:
                          description: regions are the regions whose clusters belong
                            to the wave.
                          items:
                            description: |-
                              RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
                              and '.', beginning and ending with a letter or digit (a label value).
                            maxLength: 63
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a region must look like a label value: letters,
                                digits, ''-'', ''_'' and ''.'', beginning and ending
                                with a letter or digit'
                              rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                      type: object
                      x-kubernetes-validations:
                      - message: a wave must name a region or a cluster
                        rule: (has(self.regions) && size(self.regions) > 0) || (has(self.clusters)
                          && size(self.clusters) > 0)
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - waves
                type: object
              silenceTimeout:
                description: |-
                  silenceTimeout is how long open TCP connections and requests survive on a link that has gone
                  silent, 100ms to 10m. Unless retried elsewhere, they can continue if the link returns in time, and
                  are reset otherwise. New calls go to another cluster, and if there is none, wait this long for the
                  link, up to 20s. Default: 10s.
                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                type: string
                x-kubernetes-validations:
                - message: silenceTimeout must lie between 100ms and 10m
                  rule: duration(self) >= duration('100ms') && duration(self) <= duration('10m')
              spill:
                description: |-
                  spill sets when and how fast traffic leaves a cluster that is losing endpoints, and
                  returns.
                properties:
                  dwell:
                    description: |-
                      dwell is how long a recovered cluster must stay healthy before traffic starts to return, 1s to
                      1h. The time doubles whenever traffic has to leave again soon after a return, up to 32 times this
                      value. Default 5s.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: dwell must lie between 1s and 1h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h')
                  floor:
                    description: |-
                      floor is the share of ready endpoints below which a cluster gets no new connections while another
                      can take them, 1% to 100%. It needs the mode Automatic. Default: no floor.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: a part must be written in percent from 1% to 100% with
                        at most one decimal, such as 70%
                      rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  ramp:
                    description: |-
                      ramp is how long a gradual move of all traffic takes, such as a failback, 1s to 1h. Traffic
                      leaves a lost cluster at once. Default 10s.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: ramp must lie between 1s and 1h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h')
                  threshold:
                    description: |-
                      threshold is the share of its endpoints that a cluster needs to have ready to keep all its
                      traffic, 1% to 100%. Below it, the mode Automatic moves a proportional part elsewhere. Clusters
                      of one region that the calling cluster prefers equally are counted together. Default 50%.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: a part must be written in percent from 1% to 100% with
                        at most one decimal, such as 70%
                      rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                type: object
                x-kubernetes-validations:
                - message: floor must not lie above threshold (50% by default)
                  rule: '!has(self.floor) || double(self.floor.split(''%'')[0]) <=
                    double((has(self.threshold) ? self.threshold : ''50%'').split(''%'')[0])'
              targetRefs:
                description: |-
                  targetRefs are the ServiceImports, in the policy's namespace, that the policy applies to. Each
                  may appear once. A missing one gives ResolvedRefs=False. The policy is still published, unless it
                  sets active and the active cluster does not export the service.
                items:
                  description: LocalPolicyTargetReference names an object in the policy's
                    namespace.
                  properties:
                    group:
                      default: multicluster.x-k8s.io
                      description: group must be multicluster.x-k8s.io.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - message: 'targetRefs must have the group multicluster.x-k8s.io:
                          a RoutingPolicy attaches to ServiceImports'
                        rule: self == 'multicluster.x-k8s.io'
                    kind:
                      default: ServiceImport
                      description: kind must be ServiceImport.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: targetRefs must have the kind ServiceImport
                        rule: self == 'ServiceImport'
                    name:
                      description: name is the name of the ServiceImport.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each ServiceImport may be named only once in targetRefs
                  rule: self.all(a, self.exists_one(b, a.name == b.name))
              targetSelector:
                description: |-
                  targetSelector selects the services of the namespace by the labels of their ServiceExports,
                  instead of targetRefs. If a service has several exports, the labels of the oldest one count.
                  Residency rules apply if any export matches.
                properties:
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels are the labels that the export must have. If there are none, every service
                      of the namespace matches.
                    maxProperties: 8
                    type: object
                    x-kubernetes-validations:
                    - message: 'matchLabels must hold label keys and values as ServiceExports
                        have them: at most 63 characters in a value'
                      rule: self.all(k, size(k) > 0 && size(k) <= 317 && size(self[k])
                        <= 63)
                type: object
              unlisted:
                description: |-
                  unlisted is what becomes of the clusters that the order or the weights do not name. Last, the
                  default, tries them last. With Never, they get no calls, even if all listed ones are lost.
                enum:
                - Last
                - Never
                type: string
            type: object
            x-kubernetes-validations:
            - message: a RoutingPolicy needs either targetRefs, which name ServiceImports,
                or a targetSelector ({} is the whole namespace), and not both
              rule: has(self.targetRefs) != has(self.targetSelector)
            - message: active lets one cluster serve, so it excludes regions, regionWeights,
                clusters and clusterWeights
              rule: '!has(self.active) || !(has(self.regions) || has(self.regionWeights)
                || has(self.clusters) || has(self.clusterWeights))'
            - message: 'active needs targetRefs: a change of labels must not lift
                a fence'
              rule: '!has(self.active) || has(self.targetRefs)'
            - message: active lets one cluster serve and never fails over, so it excludes
                callers and failback
              rule: '!has(self.active) || !(has(self.callers) || has(self.failback))'
            - message: 'active lets one cluster serve, so it excludes near: put near
                in the policy of the services that call this one'
              rule: '!has(self.active) || !has(self.near)'
            - message: set either regions, an order, or regionWeights, a split, and
                not both
              rule: '!(has(self.regions) && has(self.regionWeights))'
            - message: set only one of regions, regionWeights, clusters and clusterWeights
              rule: '!(has(self.clusters) || has(self.clusterWeights)) || [has(self.regions),
                has(self.regionWeights), has(self.clusters), has(self.clusterWeights)].exists_one(set,
                set)'
            - message: 'beyondLatency needs maxAddedLatency: set the round-trip time
                beyond which it applies'
              rule: '!has(self.beyondLatency) || has(self.maxAddedLatency)'
            - message: 'unlisted needs a list: set regions, regionWeights, clusters,
                clusterWeights or callers'
              rule: '!has(self.unlisted) || has(self.regions) || has(self.regionWeights)
                || has(self.clusters) || has(self.clusterWeights) || has(self.callers)'
          status:
            default:
              observedGeneration: -1
            description: status reports whether the policy is in effect.
            properties:
              active:
                description: active is the progress of the last promotion, if spec.active
                  is in force.
                properties:
                  cluster:
                    description: cluster is the active cluster of the published version.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  message:
                    description: message explains the phase, such as what the promotion
                      is waiting for.
                    maxLength: 1024
                    type: string
                  phase:
                    description: |-
                      phase is Closing (another cluster may still serve, or the active cluster does not serve yet),
                      Paused (no cluster serves), Open (only the active cluster serves), or Unavailable (the active
                      cluster cannot serve, or its lease may have ended).
                    type: string
                  promotion:
                    description: promotion is the value of spec.active.promotion in
                      the published version.
                    format: int32
                    type: integer
                required:
                - cluster
                - phase
                type: object
              conditions:
                description: |-
                  conditions are Ready, Accepted, Published and ResolvedRefs. Where they apply, there are also
                  RulesApply, FenceSafe, CallersFenced, WithinErrorBudget and Released.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              failback:
                description: failback has the release numbers, if spec.failback is
                  set.
                properties:
                  holds:
                    description: |-
                      holds lists the clusters that are awaiting failback for the services of this namespace. It is
                      present only if the policy has the annotation federation.causeway.dev/holds-request.
                    properties:
                      items:
                        description: |-
                          items has one entry for each service and cluster that is awaiting failback, sorted by service, up
                          to 256 entries.
                        items:
                          description: ServiceHold is a cluster that waits for a service's
                            manual failback.
                          properties:
                            cause:
                              description: cause is the failure after which the cluster
                                began to await failback.
                              type: string
                            cluster:
                              description: cluster is the cluster that is awaiting
                                failback.
                              type: string
                            fault:
                              description: fault is set while the cluster is still
                                known to fail.
                              type: string
                            policy:
                              description: |-
                                policy is the RoutingPolicy that gives the service manual failback, as "cluster:namespace/name".
                                The cluster is the one in which the policy was applied.
                              type: string
                            release:
                              description: release is the number that the policy's
                                spec.failback.release must exceed for traffic to return.
                              format: int32
                              type: integer
                            service:
                              description: service is the name of the service.
                              type: string
                            since:
                              description: since is when the cluster began to await
                                failback.
                              format: date-time
                              type: string
                          required:
                          - cluster
                          - policy
                          - service
                          type: object
                        maxItems: 256
                        type: array
                        x-kubernetes-list-type: atomic
                      more:
                        description: more counts the entries that did not fit into
                          items.
                        format: int32
                        type: integer
                      request:
                        description: request is the annotation's value, or its first
                          64 characters.
                        maxLength: 64
                        type: string
                      storeConnected:
                        description: |-
                          storeConnected is true if this cluster's operator is connected to the policy store. Otherwise the
                          list may be out of date.
                        type: boolean
                      unheld:
                        description: |-
                          unheld lists up to 256 clusters that are failing for a service with manual failback, but are not
                          awaiting failback.
                        items:
                          description: UnheldCluster is a cluster that fails a service
                            with manual failback, and is not held.
                          properties:
                            cluster:
                              description: cluster is the cluster that is failing.
                              type: string
                            fault:
                              description: fault says how the cluster is failing.
                              type: string
                            reason:
                              description: |-
                                reason says why the cluster is not awaiting failback. Pending means that no other cluster has yet
                                served in its place for the time failback.after. NeverServed means that the operator did not see
                                it receiving calls when the failure began. OverLimit means that the operator already tracks 4,096
                                pairs of service and cluster that await failback.
                              type: string
                            service:
                              description: service is the name of the service.
                              type: string
                          required:
                          - cluster
                          - fault
                          - reason
                          - service
                          type: object
                        maxItems: 256
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - request
                    type: object
                  refused:
                    description: |-
                      refused is the highest value of spec.failback.release that the operator has refused. To try
                      again, set a higher one.
                    format: int32
                    type: integer
                  release:
                    description: release is the highest value of spec.failback.release
                      that the operator has published.
                    format: int32
                    type: integer
                type: object
              history:
                description: history lists the stored versions, newest first.
                items:
                  description: PolicyVersion is one stored version of a policy.
                  properties:
                    generation:
                      description: generation is the object's generation at which
                        this version began.
                      format: int64
                      type: integer
                    inForce:
                      description: inForce marks the version in effect in this cluster.
                      type: boolean
                    maxRecordAge:
                      description: maxRecordAge is the version's maxRecordAge.
                      type: string
                    onPartition:
                      description: |-
                        onPartition is the version's onPartition. It shows Demote if the version does not set that field,
                        even if a service inherits another value.
                      type: string
                    publishedAt:
                      description: publishedAt is when this cluster first showed the
                        version as the newest.
                      format: date-time
                      type: string
                    regions:
                      description: regions is the version's order of regions.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    rules:
                      description: rules describes the version's other rules as text.
                      maxLength: 4096
                      type: string
                    targets:
                      description: |-
                        targets are the version's targets. A selector appears as "label=value", and the whole
                        namespace as "*".
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - generation
                  - regions
                  - targets
                  type: object
                maxItems: 11
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              order:
                description: |-
                  order is a serial number that the policy gets when it is first published. It is unset while this
                  cluster has not published the policy.
                format: int64
                type: integer
              publishedGeneration:
                description: |-
                  publishedGeneration is the last generation that the operator has published. It is lower than
                  metadata.generation while the latest spec is rejected or is waiting to be published.
                format: int64
                type: integer
              refusedPromotion:
                description: |-
                  refusedPromotion is set while spec.active asks for a change that the operator has refused. To try
                  again, run `causewayctl promote`, or raise spec.active.promotion.
                properties:
                  cluster:
                    description: cluster is the refused value of spec.active.cluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  message:
                    description: message gives the cause, and says how to promote.
                    maxLength: 8192
                    type: string
                  paused:
                    description: paused is the refused value of spec.active.paused.
                    type: boolean
                  promotion:
                    description: promotion is the refused value of spec.active.promotion.
                    format: int32
                    type: integer
                  reason:
                    description: reason is NotPromoted or StalePromotion.
                    maxLength: 128
                    type: string
                  skipDial:
                    description: skipDial is the refused value of spec.active.skipDial.
                    type: boolean
                required:
                - cluster
                - message
                - reason
                type: object
              refusedUndo:
                description: |-
                  refusedUndo is the generation that `causewayctl rollout undo` has asked to go back to, if the
                  operator refuses that. The condition Accepted says why.
                format: int64
                type: integer
              revision:
                description: revision is the policy store's revision of the last publication.
                format: int64
                type: integer
              rollout:
                description: rollout is the progress of the latest published version,
                  if that sets spec.rollout.
                properties:
                  from:
                    description: |-
                      from is the generation that is in effect in the clusters that the rollout has not reached, and to
                      which a rollback returns. It is 0 if there is none.
                    format: int64
                    type: integer
                  generation:
                    description: generation is the version that is being rolled out.
                    format: int64
                    type: integer
                  message:
                    description: message explains the reason.
                    maxLength: 1024
                    type: string
                  phase:
                    description: |-
                      phase is Progressing, Paused, Completed or RolledBack. Progressing with the reason
                      AwaitsCoordinator means that no wave has begun.
                    type: string
                  reason:
                    description: reason is the cause of the phase, in one word.
                    maxLength: 128
                    type: string
                  total:
                    description: total is the number of clusters.
                    format: int32
                    type: integer
                  updated:
                    description: |-
                      updated is the number of clusters that have confirmed that they use the new version. It is 0
                      after a rollback.
                    format: int32
                    type: integer
                  wave:
                    description: wave is the current wave, counted from 1. It is 0
                      before the first wave begins.
                    format: int32
                    type: integer
                  waves:
                    description: waves is the number of waves.
                    format: int32
                    type: integer
                required:
                - generation
                - phase
                - total
                - updated
                - wave
                - waves
                type: object
            type: object
        required:
        - spec
        title: schema 11
        type: object
    served: true
    storage: true
    subresources:
      status: {}
