apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: meshfederations.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: MeshFederation
    listKind: MeshFederationList
    plural: meshfederations
    shortNames:
    - meshfed
    singular: meshfederation
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .spec.cluster.name
      name: Cluster
      type: string
    - jsonPath: .spec.cluster.region
      name: Region
      type: string
    - jsonPath: .status.memberCount
      name: Members
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.federation
      name: Federation
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          MeshFederation makes this cluster a member of a federation. It sets the cluster's identity, the
          CAs that it trusts, and the address of the policy store.

          A cluster has one. A second one has no effect and reports Ready=False, reason AlreadyFederated. A
          change that cannot work, such as a missing issuer, is reported in a condition. After a missing
          issuer or Secret, or an invalid certificate, a running operator keeps using the last working
          credentials.

          Deleting it withdraws the cluster's registration, exports, drains and drills, and deletes its
          ServiceImports and EffectivePolicies. Another author inherits its policies. The chart's admission
          policy refuses the deletion while the condition SafeToUninstall is False, unless the object has
          the annotation federation.causeway.dev/allow-uninstall=true. If the policy store does not answer
          for 30 seconds, the object is deleted anyway. The other members then keep this cluster as a dead
          member, with its exports, until it rejoins or you remove it.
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
            description: spec configures this cluster's membership.
            properties:
              access:
                description: |-
                  access sets who may call those of this cluster's exports that no enforced AccessPolicy in this
                  cluster selects.
                properties:
                  default:
                    description: |-
                      default applies to each export that no enforced AccessPolicy in this cluster selects. With Deny,
                      the gateways' access check admits nobody. With Allow, the default, it admits every member's pods,
                      unless a NetworkPolicy isolates the export's pods or another cluster that exports the service, or
                      once did, has an enforced AccessPolicy for it.
                    enum:
                    - Allow
                    - Deny
                    type: string
                type: object
              authority:
                description: |-
                  authority sets, for this cluster only, which clusters are authors and where clusters are located.
                  An author is a cluster that may change the federation. If you set it, use the same values in
                  every member. Default: the authors and locations that this cluster received when it joined,
                  updated by what authors sign in the policy store. Without any list of authors, every member is an
                  author.
                properties:
                  authors:
                    description: |-
                      authors are the clusters whose policies, drains, drills, admissions and removals this cluster
                      follows. A list here overrides the signed list of authors in the policy store, unless this
                      cluster founded the federation and names only itself. Default: the list that this cluster
                      received when it joined, until a signed list replaces it. A founder with spec.members starts with
                      its own name. A cluster that starts without any list takes all members for authors.
                    items:
                      description: ClusterName is a member's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a cluster name must be a DNS label: lower-case letters,
                          digits and ''-'', beginning and ending with a letter or
                          digit'
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  locations:
                    description: |-
                      locations are the regions and jurisdictions of the clusters. An entry overrides the location
                      that an author has signed for that cluster, when it joined or with `causewayctl cluster locate`.
                      A cluster that has neither an entry nor a signed location fails every residency rule.
                    items:
                      description: ClusterLocation is the location of one cluster.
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
                        jurisdiction:
                          description: |-
                            jurisdiction is the cluster's legal area, for example "EU". If it is empty, the cluster
                            fails every rule on jurisdictions.
                          maxLength: 63
                          type: string
                        region:
                          description: |-
                            region is the cluster's region. If the cluster registers a different one, it fails every
                            residency rule.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: 'a region must look like a label value: letters,
                              digits, ''-'', ''_'' and ''.'', beginning and ending
                              with a letter or digit'
                            rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                      required:
                      - cluster
                      - region
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-map-keys:
                    - cluster
                    x-kubernetes-list-type: map
                type: object
              cluster:
                description: cluster is this cluster's name and location.
                properties:
                  instanceID:
                    description: |-
                      instanceID tells this cluster from another one of the same name. Only a cluster that is restored
                      from a backup sets it, to that of the original. Default: the UID of the namespace kube-system, or
                      the original's ID in a restored founder.
                    maxLength: 63
                    type: string
                  jurisdiction:
                    description: |-
                      jurisdiction is the cluster's legal area, for example "EU". Residency rules use it only for the
                      cluster that founds the federation, as that cluster's initial location. For other clusters they
                      use the location that an author has signed, or the one in authority.locations.
                    maxLength: 63
                    type: string
                  name:
                    description: |-
                      name is the cluster's name in the federation, an immutable DNS label. If another cluster
                      registered it first, Registered is False with reason NameConflict.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'cluster.name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    - message: 'cluster.name cannot be changed: delete this MeshFederation
                        and create one with the new name'
                      rule: self == oldSelf
                  region:
                    description: |-
                      region is the region that routing policies refer to, usually the value of the nodes'
                      topology.kubernetes.io/region label.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a region must look like a label value: letters, digits,
                        ''-'', ''_'' and ''.'', beginning and ending with a letter
                        or digit'
                      rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                  zone:
                    description: |-
                      zone is the zone of a cluster that lies entirely in one zone. A drain of that zone takes out the
                      whole cluster. Leave it empty if the cluster spans several zones.
                    maxLength: 63
                    type: string
                required:
                - name
                - region
                type: object
              defaults:
                description: |-
                  defaults are routing rules for all services in all members. A service takes each setting from them
                  that none of its RoutingPolicies sets. Set them in an author. If authors' defaults differ, the
                  first published ones that set more than residency win. DefaultsAccepted reports conflicts. A
                  residency rule in any author's defaults applies to every service, in addition to the service's
                  own.
                properties:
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
                      description: CallerOrder is the order or the weights for some
                        calling clusters.
                      properties:
                        clusterWeights:
                          description: |-
                            clusterWeights splits these callers' connections between clusters. It works like
                            spec.clusterWeights.
                          items:
                            description: ClusterWeight is a cluster's share of new
                              connections, beside the others' weights.
                            properties:
                              cluster:
                                description: cluster is the member's name.
                                maxLength: 63
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: 'a cluster name must be a DNS label: lower-case
                                    letters, digits and ''-'', beginning and ending
                                    with a letter or digit'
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
                          description: clusters is the order of clusters for these
                            callers. It works like spec.clusters.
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
                                    letters, digits and ''-'', beginning and ending
                                    with a letter or digit'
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
                                - message: 'a region must look like a label value:
                                    letters, digits, ''-'', ''_'' and ''.'', beginning
                                    and ending with a letter or digit'
                                  rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                          type: object
                          x-kubernetes-validations:
                          - message: from must name a region or a cluster
                            rule: (has(self.regions) && size(self.regions) > 0) ||
                              (has(self.clusters) && size(self.clusters) > 0)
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
                                - message: 'a region must look like a label value:
                                    letters, digits, ''-'', ''_'' and ''.'', beginning
                                    and ending with a letter or digit'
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
                                digits, ''-'', ''_'' and ''.'', beginning and ending
                                with a letter or digit'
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
                      - message: an entry of callers needs exactly one of regions,
                          regionWeights, clusters and clusterWeights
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
                          digits and ''-'', beginning and ending with a letter or
                          digit'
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
                    - message: connectionDrain must be Never, or lie between 1s and
                        24h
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
                          rule: duration(self) >= duration('1ms') && duration(self)
                            <= duration('24h')
                      reads:
                        description: |-
                          reads are the gRPC calls and POSTs that change nothing, at most 64 entries. Gateways retry them
                          and fail them over like GET requests, so they may run twice. Default: none.
                        items:
                          description: 'HTTPRead names calls that change nothing:
                            those of a gRPC service, or the POSTs to a path.'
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
                          - message: 'method is a gRPC method, and needs service:
                              a path always covers POST'
                            rule: '!has(self.method) || has(self.service)'
                          - message: 'prefix needs path: leave method out to cover
                              a whole gRPC service'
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
                              description: HTTPStatusCode is the status of a failed
                                response, 400 to 599.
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
                            description: secure has browsers send the cookie over
                              HTTPS only. Default false.
                            type: boolean
                        type: object
                        x-kubernetes-validations:
                        - message: set either header, which callers send, or cookie,
                            which the gateway sets
                          rule: has(self.header) != has(self.cookie)
                        - message: 'secure, sameSite and partitioned are attributes
                            of a cookie: remove them from a session by header'
                          rule: has(self.cookie) || !(has(self.secure) && self.secure
                            || has(self.sameSite) || has(self.partitioned) && self.partitioned)
                        - message: 'browsers drop a cookie with sameSite None or partitioned
                            unless it is secure: set secure to true'
                          rule: has(self.secure) && self.secure || !(has(self.sameSite)
                            && self.sameSite == 'None' || has(self.partitioned) &&
                            self.partitioned)
                      timeout:
                        description: |-
                          timeout limits a request from its headers to the end of its response, over all attempts, 1ms to
                          24h. It covers streamed responses, such as server-sent events and gRPC streams, but not
                          connections that become plain TCP, such as WebSocket or NTLM. A request that times out gets 504,
                          or DeadlineExceeded in gRPC. A response that has already begun is cut off. Default: no limit.
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: 'timeout must lie between 1ms and 24h: leave it
                            out for no bound'
                          rule: duration(self) >= duration('1ms') && duration(self)
                            <= duration('24h')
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
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10s')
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
                      rule: duration(self) >= duration('10s') && duration(self) <=
                        duration('168h')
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
                        - message: availability must be written in percent from 90%
                            to 99.999%, such as 99.9%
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
                          rule: duration(self) >= duration('1ms') && duration(self)
                            <= duration('1m')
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
                        description: 'allowedRegions are the only regions that may
                          call or serve the services. Default: all.'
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
                        description: deniedRegions are regions that may not call or
                          serve the services.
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
                          rule: duration(self) >= duration('1m') && duration(self)
                            <= duration('168h')
                    type: object
                    x-kubernetes-validations:
                    - message: 'a residency must allow or deny a region or jurisdiction,
                        or set maxPolicyAge: remove it if it has no rule'
                      rule: has(self.allowedRegions) || has(self.deniedRegions) ||
                        has(self.allowedJurisdictions) || has(self.deniedJurisdictions)
                        || has(self.maxPolicyAge)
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
                      rule: duration(self) >= duration('100ms') && duration(self)
                        <= duration('10m')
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
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('1h')
                      floor:
                        description: |-
                          floor is the share of ready endpoints below which a cluster gets no new connections while another
                          can take them, 1% to 100%. It needs the mode Automatic. Default: no floor.
                        maxLength: 6
                        type: string
                        x-kubernetes-validations:
                        - message: a part must be written in percent from 1% to 100%
                            with at most one decimal, such as 70%
                          rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                      ramp:
                        description: |-
                          ramp is how long a gradual move of all traffic takes, such as a failback, 1s to 1h. Traffic
                          leaves a lost cluster at once. Default 10s.
                        pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: ramp must lie between 1s and 1h
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('1h')
                      threshold:
                        description: |-
                          threshold is the share of its endpoints that a cluster needs to have ready to keep all its
                          traffic, 1% to 100%. Below it, the mode Automatic moves a proportional part elsewhere. Clusters
                          of one region that the calling cluster prefers equally are counted together. Default 50%.
                        maxLength: 6
                        type: string
                        x-kubernetes-validations:
                        - message: a part must be written in percent from 1% to 100%
                            with at most one decimal, such as 70%
                          rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                    type: object
                    x-kubernetes-validations:
                    - message: floor must not lie above threshold (50% by default)
                      rule: '!has(self.floor) || double(self.floor.split(''%'')[0])
                        <= double((has(self.threshold) ? self.threshold : ''50%'').split(''%'')[0])'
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
                - message: set either regions, an order, or regionWeights, a split,
                    and not both
                  rule: '!(has(self.regions) && has(self.regionWeights))'
                - message: set only one of regions, regionWeights, clusters and clusterWeights
                  rule: '!(has(self.clusters) || has(self.clusterWeights)) || [has(self.regions),
                    has(self.regionWeights), has(self.clusters), has(self.clusterWeights)].exists_one(set,
                    set)'
                - message: 'beyondLatency needs maxAddedLatency: set the round-trip
                    time beyond which it applies'
                  rule: '!has(self.beyondLatency) || has(self.maxAddedLatency)'
                - message: 'unlisted needs a list: set regions, regionWeights, clusters,
                    clusterWeights or callers'
                  rule: '!has(self.unlisted) || has(self.regions) || has(self.regionWeights)
                    || has(self.clusters) || has(self.clusterWeights) || has(self.callers)'
              exporters:
                description: |-
                  exporters restrict namespaces to the clusters that may export from them. Every member ignores
                  the exports of a cluster that the namespace's entry does not name. Set the list in one author:
                  it reaches the other members through the policy store. If several authors restrict a namespace,
                  a cluster must be named by all of them. A refused list leaves the previous one in force, and
                  ExportersAccepted says why. Default: every member may export from every namespace.
                items:
                  description: NamespaceExporters binds a namespace to the clusters
                    that may export from it.
                  properties:
                    clusters:
                      description: |-
                        clusters are the only clusters whose exports from the namespace count. Each must be a
                        member, be admitted, or have an entry in authority.locations.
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
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    namespace:
                      description: namespace is a namespace's name, or "*" for every
                        namespace that has no entry in this list.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: namespace must be a namespace's name, or * for all
                          others
                        rule: self == '*' || self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  required:
                  - clusters
                  - namespace
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - namespace
                x-kubernetes-list-type: map
              federation:
                description: |-
                  federation is the name that all members share, a DNS label. It is immutable: delete the
                  object to join another federation.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'federation must be a DNS label: lower-case letters, digits
                    and ''-'', beginning and ending with a letter or digit'
                  rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                - message: 'federation cannot be changed: delete this MeshFederation
                    and create one for the other federation'
                  rule: self == oldSelf
              gateway:
                default:
                  port: 15443
                description: |-
                  gateway sets where other clusters reach this cluster's gateways. Default: the operator
                  advertises the address that it discovers for each gateway, which is that of its load balancer,
                  its node or its pod.
                properties:
                  addresses:
                    description: |-
                      addresses are static addresses, one per gateway replica. If the list has entries, the operator
                      advertises only these, so other clusters do not dial a replica that it lacks. Default: the
                      addresses that the operator discovers.
                    items:
                      description: GatewayAddress is where one gateway replica is
                        reached.
                      properties:
                        address:
                          description: address is "host" or "host:port", reachable
                            from every other member.
                          maxLength: 300
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: an address must be written host or host:port,
                              an IPv6 address in brackets
                            rule: self.matches('^([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$')
                        instance:
                          description: instance is the name of the replica's Pod.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - address
                      - instance
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - instance
                    x-kubernetes-list-type: map
                  port:
                    default: 15443
                    description: |-
                      port is the port for the entries of gateway.addresses that have none. It does not change the
                      port on which gateways listen. Default 15443.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  transit:
                    description: |-
                      transit lets this cluster's gateways relay tunnels between other members that cannot reach
                      each other. The tunnels stay encrypted from end to end, and carry only services whose
                      residency allows this cluster's location. Default: false.
                    type: boolean
                type: object
              identity:
                default:
                  duration: 24h
                  renewBefore: 8h
                description: identity sets the lifetime and common name of the operator's
                  and the gateways' certificates.
                properties:
                  commonName:
                    description: |-
                      commonName is put into the certificates' subject, for issuers that require one, such as
                      Vault by default. Causeway itself goes by the SPIFFE ID alone. Default: none.
                    maxLength: 64
                    type: string
                  duration:
                    default: 24h
                    description: duration is a certificate's lifetime, 1h to 2160h.
                      Default 24h.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                  renewBefore:
                    default: 8h
                    description: |-
                      renewBefore is how long before expiry a certificate is renewed, and so how long the
                      issuer may be unavailable. It is at least 5m and shorter than duration. Default 8h.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                type: object
                x-kubernetes-validations:
                - message: identity.duration must lie between 1h and 2160h (90 days)
                  rule: duration(self.duration) >= duration('1h') && duration(self.duration)
                    <= duration('2160h')
                - message: identity.renewBefore must be at least 5m and shorter than
                    identity.duration
                  rule: duration(self.renewBefore) >= duration('5m') && duration(self.renewBefore)
                    < duration(self.duration)
              issuerRef:
                description: |-
                  issuerRef names the cert-manager issuer of the operator's and the gateways'
                  certificates. If it is missing or not ready, IdentityReady says so and the current
                  certificates stay in use.
                properties:
                  group:
                    default: cert-manager.io
                    description: |-
                      group is the issuer's API group. Default cert-manager.io. For other groups, the operator
                      checks only the Certificate's condition, not the issuer.
                    maxLength: 253
                    type: string
                  kind:
                    default: Issuer
                    description: |-
                      kind is Issuer (in causeway-system), ClusterIssuer, or the kind of an external issuer. A
                      ClusterIssuer lets every namespace get a mesh certificate, unless an approval policy prevents
                      that.
                    maxLength: 63
                    type: string
                  name:
                    description: name is the name of the issuer.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              join:
                description: |-
                  join makes the operator redeem a token from `causewayctl token create`, or a secret that an author
                  declares. The condition Joined tells the outcome. Keep it set after the cluster has joined.
                properties:
                  tokenSecretRef:
                    description: |-
                      tokenSecretRef names a Secret in causeway-system. Its key "token" holds a join token, or its key
                      "secret" holds a secret whose hash an author declares in spec.members. Such a secret also needs
                      spec.reference. A token must be for this federation, cluster name and region, and trustDomain
                      must be <cluster>.<federation>.causeway.internal. You may delete the Secret once the condition
                      Joined is True.
                    properties:
                      name:
                        description: name is the name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                required:
                - tokenSecretRef
                type: object
              members:
                description: |-
                  members declares the federation's clusters. Give every cluster the same list. Only authors, the
                  clusters that may change the federation, put its entries in force, and the condition
                  MembersAccepted tells the outcome. Deleting an entry does not remove the cluster; set removed for
                  that. A new cluster that has this list and spec.reference joins with the key "secret" of the
                  Secret causeway-join, or of the Secret that join names. Without spec.reference it waits. To make
                  it found the federation instead, set the annotation federation.causeway.dev/found on its
                  MeshFederation to that object's UID. Its own entry needs author and, with the built-in store,
                  voter.
                items:
                  description: DeclaredMember declares one cluster of the federation.
                  properties:
                    author:
                      description: |-
                        author lets the cluster change the federation: publish policies, drains and drills, and admit
                        and remove other clusters.
                      type: boolean
                    jurisdiction:
                      description: |-
                        jurisdiction is the cluster's legal area, for example "EU". If it is empty, the cluster
                        fails every rule on jurisdictions.
                      maxLength: 63
                      type: string
                    name:
                      description: name is the cluster's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a cluster name must be a DNS label: lower-case letters,
                          digits and ''-'', beginning and ending with a letter or
                          digit'
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    region:
                      description: |-
                        region is where residency rules place the cluster. It must equal spec.cluster.region in that
                        cluster's MeshFederation.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a region must look like a label value: letters,
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
                        rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                    removed:
                      description: |-
                        removed takes the cluster out of the federation, and permanently blocks its name. Raise revision
                        when you set it. An author does not remove itself, so apply its entry in another author.
                      type: boolean
                    replace:
                      description: |-
                        replace lets a new cluster, with a secret that has not been used yet, take over the name of a
                        cluster that no longer reaches the policy store. Set the new secretHash, and raise revision.
                      type: boolean
                    revision:
                      description: |-
                        revision orders the versions of this entry: raise it with every change. An entry with a lower
                        revision than the one in force does nothing. A changed entry with the same revision is a conflict,
                        and no secret admits a cluster under its name. An entry with revision 1, the default, can remove a
                        cluster. Otherwise it never takes away a cluster's author role or its vote, and never changes a
                        member's location.
                      format: int64
                      maximum: 999999999999999
                      minimum: 1
                      type: integer
                    secretHash:
                      description: |-
                        secretHash is the SHA-256, in hexadecimal, of the secret with which the cluster joins. Hash the
                        secret's text without a line end. The first cluster that uses the secret binds it to its root CA,
                        and that cluster may use it repeatedly. Removing or changing the hash in a higher revision revokes
                        the secret permanently, but does not remove a cluster that has joined.
                      pattern: ^[0-9a-f]{64}$
                      type: string
                    voter:
                      description: voter gives the cluster a voting member of the
                        built-in store.
                      type: boolean
                  required:
                  - name
                  - region
                  type: object
                  x-kubernetes-validations:
                  - message: replace needs the secretHash of the new cluster
                    rule: '!has(self.replace) || !self.replace || has(self.secretHash)'
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: at most 5 members can be voters; 3 survive the loss of
                    a region
                  rule: self.filter(m, has(m.voter) && m.voter && !(has(m.removed)
                    && m.removed)).size() <= 5
                - message: 'the names root and policy-store belong to the policy store:
                    choose another'
                  rule: self.all(m, m.name != 'root' && m.name != 'policy-store')
              podNetwork:
                description: |-
                  podNetwork says which addresses DNS gives this cluster's clients for the pods of headless
                  services. With Separate, the default, each pod gets a cluster IP in this cluster that routes to
                  it through the gateways, and pod CIDRs may overlap. With Flat, DNS gives the pods' own
                  addresses, which the network must route between clusters. A headless service that access rules
                  restrict, or that has callerHeader, is imported as with Separate. Services with a ClusterSet IP
                  go through the gateways either way.
                enum:
                - Separate
                - Flat
                type: string
              policyStore:
                description: |-
                  policyStore is the etcd that holds the federation's members, exports and policies.
                  It is required, unless join or members is set and the federation has the built-in store.
                properties:
                  endpoints:
                    description: |-
                      endpoints are the URLs of the etcd members, "https://host:port" each. Plain HTTP is
                      refused, because the store distributes trust bundles.
                    items:
                      description: StoreEndpoint is the URL of one etcd member.
                      maxLength: 300
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: a policy store endpoint must be written https://host:port
                        rule: self.matches('^https://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$')
                    maxItems: 9
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  tlsSecretRef:
                    description: |-
                      tlsSecretRef names the Secret in causeway-system with the store's CA (ca.crt) and this
                      cluster's client certificate (tls.crt, tls.key). A missing Secret gives
                      PolicyStoreReady=False, reason SecretNotFound.
                    properties:
                      name:
                        description: name is the name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  unsignedValues:
                    default: Refuse
                    description: |-
                      unsignedValues has no effect: a value in the store that is unsigned, or whose signature is
                      invalid, is always ignored.
                    enum:
                    - Refuse
                    - Accept
                    type: string
                required:
                - endpoints
                - tlsSecretRef
                type: object
              reference:
                description: |-
                  reference tells a new or rebuilt cluster where the federation is. Copy it from status.reference
                  of a member. A cluster that has it never founds a new federation: it joins that one, or the
                  condition Joined says what it waits for.
                properties:
                  authors:
                    description: authors are the clusters that can admit others to
                      the federation.
                    items:
                      description: ReferencedAuthor is one author of a federation.
                      properties:
                        addresses:
                          description: addresses are the addresses of the author's
                            gateways.
                          items:
                            maxLength: 300
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        cluster:
                          description: cluster is the author's name.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: 'a cluster name must be a DNS label: lower-case
                              letters, digits and ''-'', beginning and ending with
                              a letter or digit'
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        roots:
                          description: |-
                            roots are the author's root certificates, as PEM. They remain usable after the author rotates
                            its root.
                          maxLength: 8192
                          type: string
                      required:
                      - addresses
                      - cluster
                      - roots
                      type: object
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - authors
                type: object
              seeds:
                description: |-
                  seeds are members that this cluster contacts before it has read the policy store. They are
                  optional, because the store lists all members. A cluster that cannot reach the built-in store
                  also tries the addresses of the seeds that run a voting member of it.
                items:
                  description: Seed is another member known beforehand.
                  properties:
                    addresses:
                      description: addresses are the member's gateways, "host" or
                        "host:port". The default port is 15443.
                      items:
                        description: Address is "host" or "host:port"; an IPv6 address
                          stands in brackets.
                        maxLength: 300
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: an address must be written host or host:port, an
                            IPv6 address in brackets
                          rule: self.matches('^([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$')
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    bundle:
                      description: |-
                        bundle holds the CA certificates of the member's trust domain, as PEM. Default: its entry in
                        trustBundles. In a shared trust domain, it counts only if trustDomain is set.
                      maxLength: 65536
                      type: string
                      x-kubernetes-validations:
                      - message: a seed's bundle must be PEM with at least one CERTIFICATE
                          block
                        rule: size(self) == 0 || self.contains('-----BEGIN CERTIFICATE-----')
                    cluster:
                      description: cluster is the member's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'a seed''s cluster must be a DNS label: lower-case
                          letters, digits and ''-'''
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    trustDomain:
                      description: |-
                        trustDomain is the member's trust domain. Default: this cluster's. If that is named after this
                        cluster, the default is the domain that is named after the member.
                      maxLength: 255
                      type: string
                      x-kubernetes-validations:
                      - message: a seed's trustDomain must be a SPIFFE trust domain
                          without the scheme
                        rule: self.matches('^[a-z0-9._-]*$')
                  required:
                  - addresses
                  - cluster
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - cluster
                x-kubernetes-list-type: map
              trustBundles:
                description: |-
                  trustBundles are the CA certificates of other trust domains. A CA is trusted only for its own
                  domain. An entry for the domain of a cluster that has joined replaces the CAs with which that
                  cluster was admitted. The CA of this cluster's domain comes from the issuer's ca.crt; an entry
                  for that domain adds to it.
                items:
                  description: TrustBundle is the certificate authorities of one trust
                    domain.
                  properties:
                    pem:
                      description: |-
                        pem holds one or more CERTIFICATE blocks. A value without a valid certificate gives Ready=False,
                        reason InvalidSpec, and the previous bundles stay in use.
                      maxLength: 65536
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: pem must hold at least one CERTIFICATE block
                        rule: self.contains('-----BEGIN CERTIFICATE-----')
                    trustDomain:
                      description: trustDomain is the SPIFFE trust domain, without
                        the scheme.
                      maxLength: 255
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: trustDomain must be a SPIFFE trust domain without
                          the scheme, for example mesh.example.org
                        rule: self.matches('^[a-z0-9._-]+$')
                  required:
                  - pem
                  - trustDomain
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - trustDomain
                x-kubernetes-list-type: map
              trustDomain:
                description: |-
                  trustDomain is the SPIFFE trust domain of this cluster's certificates, without the
                  scheme: lower-case letters, digits, '.', '-' and '_'.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: trustDomain must be a SPIFFE trust domain without the scheme,
                    for example mesh.example.org
                  rule: self.matches('^[a-z0-9._-]+$')
            required:
            - cluster
            - federation
            - issuerRef
            - trustDomain
            type: object
            x-kubernetes-validations:
            - message: 'each trust domain may have only one entry in trustBundles:
                put all its certificates into one pem'
              rule: '!has(self.trustBundles) || self.trustBundles.all(a, self.trustBundles.exists_one(b,
                b.trustDomain == a.trustDomain))'
            - message: 'seeds must name other clusters: remove this cluster''s own
                entry'
              rule: '!has(self.seeds) || self.seeds.all(s, s.cluster != self.cluster.name)'
            - message: 'a seed of another trust domain needs that domain''s certificates:
                set its bundle, or add the domain to trustBundles'
              rule: '!has(self.seeds) || self.seeds.all(s, !has(s.trustDomain) ||
                size(s.trustDomain) == 0 || (has(s.bundle) && size(s.bundle) > 0)
                || s.trustDomain == self.trustDomain || (has(self.trustBundles) &&
                self.trustBundles.exists(b, b.trustDomain == s.trustDomain)))'
            - message: 'defaults.residency needs authority.locations: without them
                no cluster may call any service'
              rule: '!has(self.defaults) || !has(self.defaults.residency) || !(has(self.defaults.residency.allowedRegions)
                || has(self.defaults.residency.deniedRegions) || has(self.defaults.residency.allowedJurisdictions)
                || has(self.defaults.residency.deniedJurisdictions)) || (has(self.authority)
                && has(self.authority.locations) && size(self.authority.locations)
                > 0) || self.trustDomain == self.cluster.name + ''.'' + self.federation
                + ''.causeway.internal'''
            - message: 'spec.policyStore: Required value, unless spec.join names a
                token'
              rule: has(self.policyStore) || has(self.join) || has(self.members)
            - message: 'spec.join cannot be added to a member: delete this MeshFederation
                and create one with spec.join'
              rule: '!has(self.join) || has(oldSelf.join) || has(self.members) ||
                has(oldSelf.members)'
            - message: members and reference need the trustDomain <cluster>.<federation>.causeway.internal
              rule: '!has(self.members) && !has(self.reference) || self.trustDomain
                == self.cluster.name + ''.'' + self.federation + ''.causeway.internal'''
          status:
            default:
              observedGeneration: -1
            description: status is the federation as this cluster's operator observes
              it.
            properties:
              admitted:
                description: admitted says that this cluster has joined by a token
                  or a declared secret.
                type: boolean
              conditions:
                description: |-
                  conditions are Ready, IdentityReady, PolicyStoreReady, GossipReady, GatewaysReady,
                  GatewaysReachable, Registered, CRDsInstalled, CertificatesFresh and SafeToUninstall and, where they apply,
                  Joined, MembersAccepted, SafeToRebuild, DNSReady, DefaultsAccepted and ExportersAccepted.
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
              gateways:
                description: gateways are this cluster's connected gateway replicas,
                  with the other clusters that reach each.
                items:
                  description: GatewayStatus is one of this cluster's gateway replicas
                    as other clusters reach it.
                  properties:
                    address:
                      description: address is what other clusters dial. It is empty
                        while the replica has none.
                      type: string
                    instance:
                      description: instance is the name of the replica's Pod.
                      type: string
                    notReachedBy:
                      description: |-
                        notReachedBy names the first 16 other clusters that have no heartbeat connection to this replica
                        and are not known to be down.
                      items:
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    reachedBy:
                      description: |-
                        reachedBy is how many other clusters have a heartbeat connection to this replica. It is
                        unset while the replica has not reported this.
                      format: int32
                      type: integer
                  required:
                  - instance
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - instance
                x-kubernetes-list-type: map
              memberCount:
                description: memberCount is how many clusters are registered, this
                  one included.
                format: int32
                type: integer
              members:
                description: |-
                  members are the registered clusters, by name, with this cluster's verdict on each. If
                  there are more than 256, memberCount has the full number.
                items:
                  description: MemberStatus is one member as this cluster sees it.
                  properties:
                    cause:
                      description: cause describes the evidence for the verdict.
                      maxLength: 512
                      type: string
                    gateways:
                      description: gateways is how many gateway replicas the member
                        advertises.
                      format: int32
                      type: integer
                    jurisdiction:
                      description: |-
                        jurisdiction is the member's legal area for residency rules: the one in spec.authority.locations,
                        or else the one that an author has signed.
                      type: string
                    lastProof:
                      description: |-
                        lastProof is the time of the latest evidence for the verdict, to within 40 s, on this cluster's
                        clock. It is unset if there has been none.
                      format: date-time
                      type: string
                    name:
                      description: name is the cluster's name.
                      type: string
                    region:
                      description: region is the region that the cluster registered.
                      type: string
                    rtt:
                      description: |-
                        rtt is the smoothed round-trip time to the member's gateways, for example "66ms". It is
                        empty until measured, and ignores changes below 20%.
                      type: string
                    self:
                      description: self marks this cluster's own entry.
                      type: boolean
                    since:
                      description: since is when the verdict was reached, on this
                        cluster's clock.
                      format: date-time
                      type: string
                    verdict:
                      description: |-
                        verdict is this cluster's conclusion about the member: Reachable, LinkDown, GatewayDown,
                        ControlPlaneDown, ClusterDown, Draining or Unknown.
                      type: string
                    zone:
                      description: zone is the zone that the cluster registered.
                      type: string
                  required:
                  - name
                  - verdict
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              reference:
                description: reference is the value to copy into spec.reference. It
                  is public.
                properties:
                  authors:
                    description: authors are the clusters that can admit others to
                      the federation.
                    items:
                      description: ReferencedAuthor is one author of a federation.
                      properties:
                        addresses:
                          description: addresses are the addresses of the author's
                            gateways.
                          items:
                            maxLength: 300
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        cluster:
                          description: cluster is the author's name.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: 'a cluster name must be a DNS label: lower-case
                              letters, digits and ''-'', beginning and ending with
                              a letter or digit'
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        roots:
                          description: |-
                            roots are the author's root certificates, as PEM. They remain usable after the author rotates
                            its root.
                          maxLength: 8192
                          type: string
                      required:
                      - addresses
                      - cluster
                      - roots
                      type: object
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - authors
                type: object
              storeProven:
                description: |-
                  storeProven is when the policy store last confirmed that this cluster's copy is current. It lags
                  by up to 40 s while the store answers, and is exact to 2 s during an outage. It is unset until
                  the first read.
                format: date-time
                type: string
              storeRevision:
                description: storeRevision is the policy store's revision that was
                  last read. It lags by up to 15 s.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: schema 11
        type: object
        x-kubernetes-validations:
        - message: 'spec.members needs status.reference, which this cluster does not
            show: first upgrade Causeway here with the values that it has, and name
            the authors'
          rule: '!has(self.spec.members) || has(oldSelf.spec.members) || !has(oldSelf.status)
            || !has(oldSelf.status.memberCount) || oldSelf.status.memberCount == 0
            || has(oldSelf.status.reference)'
        - message: 'this cluster has joined its federation, and this manifest would
            make it found another: keep spec.members'
          rule: '!has(oldSelf.spec.members) || has(self.spec.members) || has(self.spec.join)
            || !has(oldSelf.status) || !has(oldSelf.status.admitted) || !oldSelf.status.admitted'
    served: true
    storage: true
    subresources:
      status: {}
