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
          MeshFederation makes this cluster a member of a federation: who it is, whom
          it trusts, and where the others are found.

          There is one per cluster. A second one changes nothing and says so with
          Ready=False, reason AlreadyFederated; the older one stays in force.

          A change that cannot work (a missing issuer, an unreachable store, bad PEM)
          gives a condition and leaves in force what worked before.

          Deleting it withdraws the cluster's registration, exports and policies, and deletes
          the ServiceImports and EffectivePolicies that came from the others. Withdrawing is
          tried for 30 seconds; if the policy store does not answer, the object goes anyway.
          The registration then stays in the store, and the other members say ClusterDown of
          this cluster, until a MeshFederation of the same name and cluster comes back.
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
            description: spec is what the cluster's owner wants.
            properties:
              authority:
                description: |-
                  authority says which clusters may author policies, and where clusters stand.
                  Unset, the default: every member may, and residency rules allow nobody.
                properties:
                  authors:
                    description: |-
                      authors are the clusters whose policies and drains count, at most 64; those of others
                      are ignored here, and say Accepted=False, reason Forbidden, where they were applied.
                      Empty, the default: every member's.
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
                      locations say where clusters stand, at most 256. Residency rules count only what
                      stands here: a cluster that is not listed is nowhere, and so not allowed.
                    items:
                      description: ClusterLocation is where one cluster stands.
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
                            jurisdiction is the legal space, for example "EU". Empty: unknown, which residency
                            rules on jurisdictions read as "not allowed".
                          maxLength: 63
                          type: string
                        region:
                          description: region is where it stands. A member that registers
                            another one is not believed.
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
                description: cluster says who this cluster is.
                properties:
                  jurisdiction:
                    description: |-
                      jurisdiction is the legal space, for example "EU", as the others are told. Residency
                      rules do not go by it but by authority.locations. Empty: unknown.
                    maxLength: 63
                    type: string
                  name:
                    description: |-
                      name is unique in the federation: a DNS label of at most 63 characters. If
                      another cluster registered it first, Registered=False, reason NameConflict.
                      It cannot be changed.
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
                      region is where the cluster stands; routing policies order regions. By custom
                      the value of the nodes' topology.kubernetes.io/region label, at most 63
                      characters.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a region must look like a label value: letters, digits,
                        ''-'', ''_'' and ''.'', beginning and ending with a letter
                        or digit'
                      rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                  zone:
                    description: 'zone is a failure domain in the region. Empty: unknown.'
                    maxLength: 63
                    type: string
                required:
                - name
                - region
                type: object
              defaults:
                description: |-
                  defaults hold in all members for every service that no RoutingPolicy decides. Of
                  several members' the ones that were published first decide, and DefaultsAccepted of
                  the others names them; the same in several are no conflict. A residency in them binds
                  every service of the federation, whichever policy decides. Unset: the own cluster
                  first, then the nearest region.
                properties:
                  beyondLatency:
                    description: |-
                      beyondLatency is what becomes of regions beyond maxAddedLatency. Shed, the default,
                      takes them out: callers are refused rather than served late. Serve keeps them as a last
                      resort.
                    enum:
                    - Shed
                    - Serve
                    type: string
                  http:
                    description: |-
                      http sets the timeouts and retries of requests. It applies to the TCP ports whose
                      appProtocol is http, http2, h2c, grpc, grpc-web, kubernetes.io/h2c or kubernetes.io/ws,
                      in any letter case. It has no effect on other ports, on headless services, or on an
                      export that is marked Passthrough.
                    properties:
                      perTryTimeout:
                        description: |-
                          perTryTimeout bounds each try from the end of the request to the head of its response,
                          1ms to 24h and not above timeout. A try that times out is retried as retries allows;
                          otherwise the request is answered with 504. Unset, the default: the gateway's
                          --http-response-timeout applies.
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: perTryTimeout must lie between 1ms and 24h
                          rule: duration(self) >= duration('1ms') && duration(self)
                            <= duration('24h')
                      retries:
                        description: |-
                          retries says when a request is sent again: to another pod, then to another cluster.
                          Only idempotent requests (GET, HEAD, OPTIONS, TRACE, PUT, DELETE, or any with an
                          Idempotency-Key header) with a body of up to 16 KiB are retried. A response with
                          Retry-After is never retried. Unset, the default: 2 retries, on 502, 503 and 504.
                        properties:
                          attempts:
                            description: |-
                              attempts is how many retries may follow the first try, 0 to 10. 0 turns retries off.
                              Default 2.
                            format: int32
                            maximum: 10
                            minimum: 0
                            type: integer
                          backoff:
                            description: |-
                              backoff is the least wait before each retry, 1ms to 1m and below timeout. With 0s, the
                              default, the gateway waits only before it tries a pod a second time.
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                            type: string
                            x-kubernetes-validations:
                            - message: backoff must be 0s or lie between 1ms and 1m
                              rule: duration(self) == duration('0s') || duration(self)
                                >= duration('1ms') && duration(self) <= duration('1m')
                          codes:
                            description: |-
                              codes are the response statuses that are retried: at most 32 different ones, each from
                              400 to 599. Broken connections and tries that time out are retried whatever the list
                              holds, so an empty list retries only those. Default [502, 503, 504].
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
                      timeout:
                        description: |-
                          timeout bounds a request from its head to the end of its response, over all tries,
                          1ms to 24h. It covers streamed responses, such as server-sent events and gRPC streams,
                          but not upgraded connections, such as WebSocket. A request that times out is answered
                          with 504; a response that has already begun is cut off. Unset, the default, is no bound.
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
                      maxAddedLatency is the longest round trip from the consumer to a region, 1ms to 10s,
                      at which the region is a target. Unset, the default, is no bound.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxAddedLatency must lie between 1ms and 10s
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10s')
                  maxRecordAge:
                    description: |-
                      maxRecordAge is how old a cluster's word on its endpoints may be, 10s to 168h, for
                      it to be called. Owners renew their word about every second; it ages while nobody
                      hears them, as when their operators or the links to them are down. A cluster whose
                      word is older is taken out, even if it is the last one. Unset, the default, is no
                      bound: what was said last counts until its owner says otherwise.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxRecordAge must lie between 10s and 168h
                      rule: duration(self) >= duration('10s') && duration(self) <=
                        duration('168h')
                  mode:
                    description: |-
                      mode says who moves traffic. Automatic, the default, follows the rules. Advise only
                      tells what Automatic would do. Manual moves it by drains and changed policies alone.
                      Residency, withdrawn exports and what gateways find dead themselves hold in all three.
                    enum:
                    - Automatic
                    - Advise
                    - Manual
                    type: string
                  objectives:
                    description: |-
                      objectives are what the services' callers are promised. They are watched, and gate
                      rollouts and drills; they move no traffic.
                    properties:
                      availability:
                        description: |-
                          availability is the part of connections that are served, from 90% to 99.999%, with at
                          most three decimals, such as 99.9%.
                        maxLength: 7
                        type: string
                        x-kubernetes-validations:
                        - message: availability must be written in percent from 90%
                            to 99.999%, such as 99.9%
                          rule: self.matches('^9[0-9]([.][0-9]{1,3})?%$')
                      latencyP99:
                        description: latencyP99 bounds how long a connection takes
                          to be accepted for 99 of 100, 1ms to 1m.
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                        type: string
                        x-kubernetes-validations:
                        - message: latencyP99 must lie between 1ms and 1m
                          rule: duration(self) >= duration('1ms') && duration(self)
                            <= duration('1m')
                    type: object
                  onPartition:
                    default: Demote
                    description: |-
                      onPartition is what becomes of a cluster whose data path is dead, as seen from the
                      cluster whose clients call: the link to it, its gateways or the whole cluster are
                      down. A dead control plane alone is no reason: its endpoints stay as they were.

                      Demote, the default, tries it last. Keep leaves it in its place; gateways still go
                      round tunnels that they find dead themselves. Withdraw takes it out, even if it is
                      the last one: calls fail at once instead of being tried. WithdrawWithQuorum takes
                      it out once more than half of the clusters beside it find it dead, and demotes it
                      until then; in a federation of two clusters that is Withdraw.
                    enum:
                    - Keep
                    - Demote
                    - Withdraw
                    - WithdrawWithQuorum
                    type: string
                  priority:
                    description: |-
                      priority says who is served where nothing has headroom: High before Normal, the
                      default, before Low. Where gateways have a bound on their bandwidth, bulk transfers
                      share it as 16 to 4 to 1.
                    enum:
                    - High
                    - Normal
                    - Low
                    type: string
                  regionWeights:
                    description: |-
                      regionWeights, in place of regions, split new connections between 1 to 16 regions.
                      Regions that are not listed are tried last.
                    items:
                      description: RegionWeight is a region's share of new connections,
                        beside the others' weights.
                      properties:
                        region:
                          description: region that the weight is for.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: 'a region must look like a label value: letters,
                              digits, ''-'', ''_'' and ''.'', beginning and ending
                              with a letter or digit'
                            rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                        weight:
                          description: weight, 0 to 1000. 0 takes nothing new as long
                            as another region is there.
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
                      regions is the order of preference, first is best, 1 to 16 different ones. A
                      consumer's own region has no privilege beyond its place in the list. Regions
                      that are not listed are tried last. A region that no member has gives
                      Accepted=False, reason UnknownRegion. Unset, the default: the own cluster, the own
                      region, then the nearest by measured round trip.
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
                    description: residency is where the services' bytes may go.
                    properties:
                      allowedJurisdictions:
                        description: allowedJurisdictions are as allowedRegions, for
                          example ["EU"].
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
                        description: |-
                          allowedRegions are the only ones that the bytes may go to or come from, at most 16.
                          Unset: all.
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
                        description: deniedJurisdictions are as deniedRegions.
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
                        description: deniedRegions are regions that they may not go
                          to or come from, at most 16.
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
                          maxPolicyAge is for how long a cluster that has lost the policy store goes on serving
                          and calling the services, 1m to 168h: it may not have heard of a tightening. Unset, the
                          default, is no bound.
                        pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: maxPolicyAge must lie between 1m and 168h
                          rule: duration(self) >= duration('1m') && duration(self)
                            <= duration('168h')
                    type: object
                    x-kubernetes-validations:
                    - message: 'a residency must allow or deny a region or jurisdiction,
                        or set maxPolicyAge: remove it if there is nothing to ask'
                      rule: has(self.allowedRegions) || has(self.deniedRegions) ||
                        has(self.allowedJurisdictions) || has(self.deniedJurisdictions)
                        || has(self.maxPolicyAge)
                  spill:
                    description: |-
                      spill says when, and how fast, traffic leaves a cluster that can no longer take all of
                      it, and comes back.
                    properties:
                      dwell:
                        description: |-
                          dwell is how long a reason to move back must have stood before that begins, 1s to 1h.
                          Default 5s.
                        pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: dwell must lie between 1s and 1h
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('1h')
                      floor:
                        description: |-
                          floor is the ready part under which a cluster takes nothing new as long as another
                          takes it. Unset, the default, is no floor.
                        maxLength: 6
                        type: string
                        x-kubernetes-validations:
                        - message: a part must be written in percent from 1% to 100%
                            with at most one decimal, such as 70%
                          rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                      ramp:
                        description: |-
                          ramp is how long a voluntary move of all traffic takes, 1s to 1h. Default 10s.
                          What is lost moves at once.
                        pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                        type: string
                        x-kubernetes-validations:
                        - message: ramp must lie between 1s and 1h
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('1h')
                      threshold:
                        description: |-
                          threshold is the ready part of a cluster's endpoints that takes all of its traffic; with
                          less ready, the missing part moves on. From 1% to 100%. Default 50%.
                        maxLength: 6
                        type: string
                        x-kubernetes-validations:
                        - message: a part must be written in percent from 1% to 100%
                            with at most one decimal, such as 70%
                          rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                    type: object
                    x-kubernetes-validations:
                    - message: 'floor must not lie above threshold (50% by default):
                        a cluster keeps less and less between the two'
                      rule: '!has(self.floor) || double(self.floor.split(''%'')[0])
                        <= double((has(self.threshold) ? self.threshold : ''50%'').split(''%'')[0])'
                type: object
                x-kubernetes-validations:
                - message: set either regions, an order, or regionWeights, a split,
                    and not both
                  rule: '!(has(self.regions) && has(self.regionWeights))'
                - message: 'beyondLatency needs maxAddedLatency: say from which round
                    trip on it holds'
                  rule: '!has(self.beyondLatency) || has(self.maxAddedLatency)'
              federation:
                description: |-
                  federation is the name that all members share: a DNS label of at most 63
                  characters. It cannot be changed: leave one federation (delete the object)
                  before you join another.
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
                  gateway says where this cluster's gateways take connections from peers.
                  Default: each gateway advertises its own address, port 15443.
                properties:
                  addresses:
                    description: |-
                      addresses are static, one per gateway replica, at most 16. Empty: what the
                      gateways advertise themselves.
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
                          description: instance is the replica's name (its Pod's),
                            unique in the cluster.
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
                    description: port is used for addresses that name none. Default
                      15443.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                type: object
              identity:
                default:
                  duration: 24h
                  renewBefore: 8h
                description: identity says how long certificates live.
                properties:
                  duration:
                    default: 24h
                    description: duration is a certificate's lifetime, 1h to 2160h.
                      Default 24h.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                  renewBefore:
                    default: 8h
                    description: |-
                      renewBefore is how long before its end a certificate is renewed, at least 5m
                      and shorter than duration. Default 8h: an issuer may be away for that long.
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
                  issuerRef names the cert-manager issuer of this cluster's identities.
                  If it does not exist or is not ready, IdentityReady says which, and the
                  identity that worked before stays in use.
                properties:
                  group:
                    default: cert-manager.io
                    description: |-
                      group is the issuer's API group. Default cert-manager.io. Issuers of other
                      groups are not looked up: the Certificate's own condition speaks for them.
                    maxLength: 253
                    type: string
                  kind:
                    default: ClusterIssuer
                    description: |-
                      kind is Issuer (looked for in causeway-system) or ClusterIssuer (the default).
                      With another group than cert-manager.io it is an external issuer's kind.
                    maxLength: 63
                    type: string
                  name:
                    description: name of the issuer.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              podNetwork:
                description: |-
                  podNetwork says which addresses DNS gives this cluster's clients for the pods of
                  headless services. Separate, the default: each pod has a cluster IP here that leads to
                  it through the gateways, and pod CIDRs may overlap. Flat: the pods' own addresses,
                  which the network must route between clusters. Services with a ClusterSet IP go through
                  the gateways either way.
                enum:
                - Separate
                - Flat
                type: string
              policyStore:
                description: policyStore is the etcd that keeps what all members must
                  agree on.
                properties:
                  endpoints:
                    description: |-
                      endpoints are tried in any order, "https://host:port" each, 1 to 9. Plain http
                      is refused: members tell each other whom to trust here.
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
                      tlsSecretRef names the Secret in causeway-system that holds ca.crt (the store's
                      authority), tls.crt and tls.key (this cluster's client certificate there). A
                      missing Secret gives PolicyStoreReady=False, reason SecretNotFound.
                    properties:
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  unsignedValues:
                    default: Refuse
                    description: |-
                      unsignedValues says what becomes of values that no cluster has signed, as versions
                      before signatures wrote them. Refuse, the default: they do not count, and what was
                      known before stays. Accept, while members of such a version are upgraded: they do.
                      A wrong signature never counts.
                    enum:
                    - Refuse
                    - Accept
                    type: string
                required:
                - endpoints
                - tlsSecretRef
                type: object
              seeds:
                description: |-
                  seeds are other members through which this cluster finds the rest before it
                  has read the policy store. At most 16. None is allowed: the store alone will
                  do, or this is the first cluster.
                items:
                  description: Seed is another member known beforehand.
                  properties:
                    addresses:
                      description: |-
                        addresses of its gateways, 1 to 16, "host" or "host:port"; the port is 15443
                        where none is given.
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
                        bundle is PEM: the certificate authorities of its trust domain. Empty: those
                        of trustBundles. At most 64 KiB.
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
                      description: 'trustDomain of the member. Empty: this cluster''s
                        own.'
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
                  trustBundles are the certificate authorities of other trust domains, one
                  entry each, at most 32. They are never merged: a certificate counts for its
                  own trust domain only. The own domain's bundle comes from issuerRef's ca.crt;
                  an entry for it here is added to that.
                items:
                  description: TrustBundle is the certificate authorities of one trust
                    domain.
                  properties:
                    pem:
                      description: |-
                        pem holds one or more CERTIFICATE blocks, at most 64 KiB. A block that does not
                        parse gives Ready=False, reason InvalidSpec, and the bundles from before stay.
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
                  trustDomain is the SPIFFE trust domain that issuerRef issues for, without the
                  scheme: lower-case letters, digits, '.', '-' and '_', at most 255 characters.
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
            - policyStore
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
                it allows nobody, and every service of the federation goes dark'
              rule: '!has(self.defaults) || !has(self.defaults.residency) || !(has(self.defaults.residency.allowedRegions)
                || has(self.defaults.residency.deniedRegions) || has(self.defaults.residency.allowedJurisdictions)
                || has(self.defaults.residency.deniedJurisdictions)) || (has(self.authority)
                && has(self.authority.locations) && size(self.authority.locations)
                > 0)'
          status:
            description: |-
              status is what this cluster's operator found. Everything in it that is shown
              as healthy has a proof.
            properties:
              conditions:
                description: |-
                  conditions: Ready, IdentityReady, PolicyStoreReady, GossipReady, GatewaysReady,
                  Registered. Their reasons are the constants of this package.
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
              memberCount:
                description: memberCount is how many clusters are registered, this
                  one included.
                format: int32
                type: integer
              members:
                description: |-
                  members are the registered clusters with this cluster's verdict on each, sorted
                  by name, at most 256; memberCount tells the true number.
                items:
                  description: MemberStatus is one member as this cluster sees it.
                  properties:
                    cause:
                      description: cause says in a sentence which witnesses led to
                        the verdict.
                      maxLength: 512
                      type: string
                    gateways:
                      description: gateways is how many gateway addresses it advertises.
                      format: int32
                      type: integer
                    lastProof:
                      description: |-
                        lastProof is about when the newest evidence behind the verdict was made, on
                        this cluster's clock. It is brought up to date when it is more than 30 s off,
                        and absent while there has never been any.
                      format: date-time
                      type: string
                    name:
                      description: name of the cluster.
                      type: string
                    region:
                      description: region and zone that it registered.
                      type: string
                    rtt:
                      description: |-
                        rtt is the smoothed round-trip time to its gateways in whole milliseconds, for
                        example "66ms"; empty while unmeasured. Changes under a fifth are not shown.
                      type: string
                    self:
                      description: self marks this cluster's own entry, which needs
                        no proof.
                      type: boolean
                    since:
                      description: since is when the verdict was reached, on this
                        cluster's clock.
                      format: date-time
                      type: string
                    verdict:
                      description: |-
                        verdict is what this cluster concludes: Reachable, LinkDown, GatewayDown,
                        ControlPlaneDown, ClusterDown, Draining or Unknown.
                      type: string
                    zone:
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
                description: observedGeneration is the spec generation that the conditions
                  speak of.
                format: int64
                type: integer
              storeProven:
                description: |-
                  storeProven is when the policy store last proved that what is known of it is
                  current, on this cluster's clock: exact to 2 s while the store is away, and up to 30 s
                  behind while it answers. Absent until it has been read once.
                format: date-time
                type: string
              storeRevision:
                description: storeRevision is the policy store's revision that was
                  last read.
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
