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
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          RoutingPolicy says how traffic to imported services of its namespace is routed. It may
          be applied in any member cluster and holds in all of them; EffectivePolicy shows what is
          in force.

          Attachment follows Gateway API policy attachment: targets are local.

          Each service follows one policy, whole: the narrowest one that reaches it (by name
          before by label before the whole namespace before spec.defaults of a MeshFederation),
          and of several that are equally narrow the one with the lower status.order, which was
          published first. The others say so with Accepted=False, reason Conflict. The same spec in
          several clusters is no conflict. Residency is not chosen so: that of every policy
          that reaches a service binds it.

          A change that is not accepted leaves the last good one in force.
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
            description: spec is what the author wants.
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
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('24h')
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
                  timeout:
                    description: |-
                      timeout bounds a request from its head to the end of its response, over all tries,
                      1ms to 24h. It covers streamed responses, such as server-sent events and gRPC streams,
                      but not upgraded connections, such as WebSocket. A request that times out is answered
                      with 504; a response that has already begun is cut off. Unset, the default, is no bound.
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
                  maxAddedLatency is the longest round trip from the consumer to a region, 1ms to 10s,
                  at which the region is a target. Unset, the default, is no bound.
                pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                type: string
                x-kubernetes-validations:
                - message: maxAddedLatency must lie between 1ms and 10s
                  rule: duration(self) >= duration('1ms') && duration(self) <= duration('10s')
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
                  rule: duration(self) >= duration('10s') && duration(self) <= duration('168h')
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
                    - message: availability must be written in percent from 90% to
                        99.999%, such as 99.9%
                      rule: self.matches('^9[0-9]([.][0-9]{1,3})?%$')
                  latencyP99:
                    description: latencyP99 bounds how long a connection takes to
                      be accepted for 99 of 100, 1ms to 1m.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: latencyP99 must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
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
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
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
              residency:
                description: residency is where the services' bytes may go.
                properties:
                  allowedJurisdictions:
                    description: allowedJurisdictions are as allowedRegions, for example
                      ["EU"].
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
                          digits, ''-'', ''_'' and ''.'', beginning and ending with
                          a letter or digit'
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
                    description: deniedRegions are regions that they may not go to
                      or come from, at most 16.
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
                      maxPolicyAge is for how long a cluster that has lost the policy store goes on serving
                      and calling the services, 1m to 168h: it may not have heard of a tightening. Unset, the
                      default, is no bound.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxPolicyAge must lie between 1m and 168h
                      rule: duration(self) >= duration('1m') && duration(self) <=
                        duration('168h')
                type: object
                x-kubernetes-validations:
                - message: 'a residency must allow or deny a region or jurisdiction,
                    or set maxPolicyAge: remove it if there is nothing to ask'
                  rule: has(self.allowedRegions) || has(self.deniedRegions) || has(self.allowedJurisdictions)
                    || has(self.deniedJurisdictions) || has(self.maxPolicyAge)
              rollout:
                description: |-
                  rollout brings a change of this policy into force in waves of clusters, each watched
                  before the next begins, and takes it back everywhere at once if a gate fails.
                  Unset, the default: a change holds in all clusters at once.
                properties:
                  bake:
                    default: 1m
                    description: |-
                      bake is how long a wave is watched, from when its clusters have the change until
                      the next wave begins, 0s to 24h. Default 1m.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: bake must lie between 0s and 24h
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('24h')
                  maxErrorRate:
                    description: |-
                      maxErrorRate is a gate: the part of the streams to the policy's targets that may
                      fail while the change is rolled out, in percent with at most one decimal, such as
                      "1%" or "0.5%". Unset is no gate.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  maxLatency:
                    description: |-
                      maxLatency is a gate: how long the policy's targets may take to accept a connection
                      (the slowest of a hundred) in the clusters that have the change, 1ms to 1m. Unset is
                      no gate.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: maxLatency must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
                  waves:
                    description: |-
                      waves come one after the other, 1 to 16. Clusters that none of them names are one
                      more wave, the last.
                    items:
                      description: RolloutWave names clusters.
                      properties:
                        clusters:
                          description: clusters belong to the wave by name, at most
                            64.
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
                          description: regions are those whose clusters belong to
                            the wave, at most 16.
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
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h')
                  floor:
                    description: |-
                      floor is the ready part under which a cluster takes nothing new as long as another
                      takes it. Unset, the default, is no floor.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: a part must be written in percent from 1% to 100% with
                        at most one decimal, such as 70%
                      rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  ramp:
                    description: |-
                      ramp is how long a voluntary move of all traffic takes, 1s to 1h. Default 10s.
                      What is lost moves at once.
                    pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                    type: string
                    x-kubernetes-validations:
                    - message: ramp must lie between 1s and 1h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h')
                  threshold:
                    description: |-
                      threshold is the ready part of a cluster's endpoints that takes all of its traffic; with
                      less ready, the missing part moves on. From 1% to 100%. Default 50%.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: a part must be written in percent from 1% to 100% with
                        at most one decimal, such as 70%
                      rule: self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                type: object
                x-kubernetes-validations:
                - message: 'floor must not lie above threshold (50% by default): a
                    cluster keeps less and less between the two'
                  rule: '!has(self.floor) || double(self.floor.split(''%'')[0]) <=
                    double((has(self.threshold) ? self.threshold : ''50%'').split(''%'')[0])'
              targetRefs:
                description: |-
                  targetRefs are the imported services that the policy speaks of, 1 to 16,
                  each in the policy's own namespace. One that does not exist (yet) is a warning,
                  ResolvedRefs=False reason TargetNotFound; the policy is published all the same.
                items:
                  description: LocalPolicyTargetReference names an object in the policy's
                    namespace.
                  properties:
                    group:
                      default: multicluster.x-k8s.io
                      description: group of the target. Only multicluster.x-k8s.io,
                        the default.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - message: 'targetRefs must have the group multicluster.x-k8s.io:
                          a RoutingPolicy attaches to ServiceImports'
                        rule: self == 'multicluster.x-k8s.io'
                    kind:
                      default: ServiceImport
                      description: kind of the target. Only ServiceImport, the default.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: targetRefs must have the kind ServiceImport
                        rule: self == 'ServiceImport'
                    name:
                      description: name of the target.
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
                  targetSelector, in place of targetRefs, reaches every service of the namespace whose
                  ServiceExport has these labels. Of several exports the one that was published first
                  says which policy decides; a residency binds if any of them has the labels.
                properties:
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels are labels that the export must have, all of them, at most 8. None, the
                      default, is every service of the namespace.
                    maxProperties: 8
                    type: object
                    x-kubernetes-validations:
                    - message: 'matchLabels must hold label keys and values as ServiceExports
                        have them: at most 63 characters in a value'
                      rule: self.all(k, size(k) > 0 && size(k) <= 317 && size(self[k])
                        <= 63)
                type: object
            type: object
            x-kubernetes-validations:
            - message: a RoutingPolicy needs either targetRefs, which name ServiceImports,
                or a targetSelector ({} is the whole namespace), and not both
              rule: has(self.targetRefs) != has(self.targetSelector)
            - message: set either regions, an order, or regionWeights, a split, and
                not both
              rule: '!(has(self.regions) && has(self.regionWeights))'
            - message: 'beyondLatency needs maxAddedLatency: say from which round
                trip on it holds'
              rule: '!has(self.beyondLatency) || has(self.maxAddedLatency)'
          status:
            description: status is what became of it.
            properties:
              conditions:
                description: 'conditions: Accepted, Published, ResolvedRefs.'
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
              history:
                description: history are the versions that the federation keeps, the
                  newest first, at most 11.
                items:
                  description: PolicyVersion is what a policy asked for at one time.
                  properties:
                    generation:
                      description: generation of the object when this was first asked.
                      format: int64
                      type: integer
                    inForce:
                      description: inForce marks the version that holds in this cluster.
                      type: boolean
                    maxRecordAge:
                      type: string
                    onPartition:
                      description: onPartition and maxRecordAge as they were.
                      type: string
                    regions:
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    rules:
                      description: rules are all others that were set, in words.
                      maxLength: 4096
                      type: string
                    targets:
                      description: |-
                        targets and regions as they were. A selector stands there as "label=value", the whole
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
                description: observedGeneration is the spec generation that the conditions
                  speak of.
                format: int64
                type: integer
              order:
                description: |-
                  order is the policy's place in the global order, written once at its first
                  publication; the lowest wins a conflict. 0: never published.
                format: int64
                type: integer
              publishedGeneration:
                description: |-
                  publishedGeneration is the spec generation that is in force. It stays behind
                  metadata.generation while the newest spec is not accepted.
                format: int64
                type: integer
              revision:
                description: revision is the policy store's revision of the last publication.
                format: int64
                type: integer
              rollout:
                description: rollout is how far the newest version has come, while
                  spec.rollout asks for waves.
                properties:
                  from:
                    format: int64
                    type: integer
                  generation:
                    description: |-
                      generation is the version that is being brought into force, from the one that holds
                      elsewhere; 0 is none.
                    format: int64
                    type: integer
                  message:
                    maxLength: 1024
                    type: string
                  phase:
                    description: |-
                      phase is Pending (no coordinator has begun), Progressing, Paused, Completed or
                      RolledBack.
                    type: string
                  reason:
                    description: reason says in one word why, message in a sentence.
                    maxLength: 128
                    type: string
                  total:
                    format: int32
                    type: integer
                  updated:
                    description: updated is in how many clusters the version is active,
                      of total.
                    format: int32
                    type: integer
                  wave:
                    description: wave is the current one, counted from 1, of waves.
                    format: int32
                    type: integer
                  waves:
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
        type: object
    served: true
    storage: true
    subresources:
      status: {}
