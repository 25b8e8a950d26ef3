apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: failoverdrills.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: FailoverDrill
    listKind: FailoverDrillList
    plural: failoverdrills
    shortNames:
    - drill
    singular: failoverdrill
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .status.recovery
      name: Recovery
      type: string
    - jsonPath: .status.failed
      name: Failed
      type: integer
    - jsonPath: .status.connections
      name: Connections
      type: integer
    - jsonPath: .spec.schedule
      name: Schedule
      priority: 1
      type: string
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          FailoverDrill rehearses a failure: a region, cluster, gateway, service or direction
          fails for a while, the gateways measure what clients notice, and everything goes back.
          It may be applied in any member cluster; the same spec under the same name in several
          clusters is one drill.

          It runs when it is created and when its spec changes, or, with spec.schedule, at the times
          of that alone; and on `causewayctl drill run`. The fault ends by itself, whoever dies
          meanwhile.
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
            description: spec is what is rehearsed, and what it may cost.
            properties:
              dryRun:
                description: dryRun ends with the pre-flight.
                type: boolean
              duration:
                default: 20s
                description: duration of the fault, 5s to 10m. Default 20s.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: duration must lie between 5s and 10m
                  rule: duration(self) >= duration('5s') && duration(self) <= duration('10m')
              fault:
                default:
                  type: BlackHole
                description: 'fault is how it fails. Default: a black hole.'
                properties:
                  delay:
                    description: delay of each new connection, and up to jitter more,
                      1ms to 10s.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                    type: string
                    x-kubernetes-validations:
                    - message: delay must lie between 1ms and 10s
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10s')
                  jitter:
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                    type: string
                    x-kubernetes-validations:
                    - message: jitter must be 10s at most
                      rule: duration(self) <= duration('10s')
                  percent:
                    description: |-
                      percent that Loss loses, or that Capacity leaves. 0 of Loss and 100 of Capacity would
                      break nothing, and are not accepted.
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                  type:
                    default: BlackHole
                    description: |-
                      type: BlackHole, the default, lets everything vanish; Refuse resets connections and
                      refuses new ones; Loss lets a part of the segments vanish; Delay keeps new connections
                      waiting; Capacity takes only a part of them; ExpiredCertificate lets the certificates
                      of the target's gateways count as run out with all others.
                    enum:
                    - BlackHole
                    - Refuse
                    - Loss
                    - Delay
                    - Capacity
                    - ExpiredCertificate
                    type: string
                type: object
                x-kubernetes-validations:
                - message: fault.percent is what Loss loses or what is left of Capacity;
                    other types have none
                  rule: has(self.percent) == (self.type in ['Loss', 'Capacity'])
                - message: fault.delay belongs to the type Delay, which needs it
                  rule: has(self.delay) == (self.type == 'Delay')
                - message: fault.jitter belongs to the type Delay
                  rule: '!has(self.jitter) || self.type == ''Delay'''
              force:
                description: |-
                  force begins though the pre-flight speaks against it: a service would be left without
                  a home, capacity would not do, or an objective cannot be met. Guards hold all the same.
                type: boolean
              guards:
                default:
                  blastRadius: 50
                  maxConcurrent: 1
                  maxErrorRate: 25%
                description: guards keep the drill from doing harm.
                properties:
                  blastRadius:
                    default: 50
                    description: |-
                      blastRadius is how many of the federation's clusters may fail at once, in percent, 1
                      to 100. Default 50.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  maxConcurrent:
                    default: 1
                    description: |-
                      maxConcurrent is how many drills of the federation may be under way with this one, 1
                      to 4. Default 1.
                    format: int32
                    maximum: 4
                    minimum: 1
                    type: integer
                  maxErrorRate:
                    default: 25%
                    description: |-
                      maxErrorRate is the part of real clients' connections of the last 10 s that may fail
                      in any cluster. Connections that the fault has cut count once. Default 25%.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  quietHours:
                    description: quietHours are times of day, UTC, in which no drill
                      begins, at most 8.
                    items:
                      description: DrillQuietHours go from one time of day to another,
                        past midnight if that is not later.
                      properties:
                        from:
                          maxLength: 5
                          pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                          type: string
                        to:
                          maxLength: 5
                          pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                          type: string
                      required:
                      - from
                      - to
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              objectives:
                default:
                  maxErrorRate: 0%
                description: objectives are what the drill must show to be Passed.
                properties:
                  latency:
                    description: |-
                      latency is how long a new connection may take (the slowest of a hundred) once the
                      service has recovered, 1ms to 1m. Unset is no objective.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: latency must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
                  maxErrorRate:
                    default: 0%
                    description: |-
                      maxErrorRate is the part of the new connections that may fail, in percent with at most
                      one decimal. Default 0%.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  recoveryTime:
                    description: |-
                      recoveryTime is how long it may take until every new connection goes straight to a
                      living cluster, 1ms to 10m. Unset is no objective; that it recovers at all always is.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: recoveryTime must lie between 1ms and 10m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10m')
                type: object
              schedule:
                description: |-
                  schedule repeats the drill, in cron form, UTC: minute, hour, day of month, month, day
                  of week, such as "0 10 * * 1". Times that were missed by more than five minutes are
                  left out. Unset, the default, does not repeat it.
                maxLength: 100
                type: string
                x-kubernetes-validations:
                - message: 'schedule must have five fields: minute, hour, day of month,
                    month, day of week'
                  rule: self == '' || self.matches('^[^ ]+( [^ ]+){4}$')
              target:
                description: |-
                  target is what fails. One that the federation does not have is refused, with reason
                  UnknownTarget.
                properties:
                  cluster:
                    description: cluster fails as a whole, or only its gateway replica
                      gateway.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  controlPlane:
                    description: |-
                      controlPlane is what the leading operators of a region or cluster lose: PolicyStore, for
                      a minute at most, APIServer or Gossip. Traffic is measured, and left alone: none of it
                      should fail.
                    enum:
                    - PolicyStore
                    - APIServer
                    - Gossip
                    type: string
                  gateway:
                    maxLength: 253
                    minLength: 1
                    type: string
                  link:
                    description: 'link is one direction between two clusters: nothing
                      that from sends reaches to.'
                    properties:
                      from:
                        description: ClusterName is a member's name.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a cluster name must be a DNS label: lower-case
                            letters, digits and ''-'', beginning and ending with a
                            letter or digit'
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      to:
                        description: ClusterName is a member's name.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a cluster name must be a DNS label: lower-case
                            letters, digits and ''-'', beginning and ending with a
                            letter or digit'
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    required:
                    - from
                    - to
                    type: object
                    x-kubernetes-validations:
                    - message: a link leads from one cluster to another
                      rule: self.from != self.to
                  region:
                    description: region fails with all its clusters, as seen from
                      the others.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a region must look like a label value: letters, digits,
                        ''-'', ''_'' and ''.'', beginning and ending with a letter
                        or digit'
                      rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                  service:
                    description: service restricts the failure of a region or cluster
                      to one service.
                    properties:
                      name:
                        maxLength: 63
                        minLength: 1
                        type: string
                      namespace:
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - name
                    - namespace
                    type: object
                type: object
                x-kubernetes-validations:
                - message: target must name exactly one of region, cluster and link
                  rule: '[has(self.region), has(self.cluster), has(self.link)].filter(x,
                    x).size() == 1'
                - message: target.gateway needs target.cluster
                  rule: '!has(self.gateway) || has(self.cluster)'
                - message: target.controlPlane goes with a region or a cluster alone
                  rule: '!has(self.controlPlane) || !has(self.gateway) && !has(self.link)
                    && !has(self.service)'
                - message: target.service goes with a region or a cluster, not with
                    a gateway or a link
                  rule: '!has(self.service) || !has(self.gateway) && !has(self.link)'
            required:
            - target
            type: object
            x-kubernetes-validations:
            - message: a part of the control plane fails by BlackHole or Refuse
              rule: '!has(self.target.controlPlane) || self.fault.type in [''BlackHole'',
                ''Refuse'']'
            - message: certificates expire of a region or a cluster alone
              rule: self.fault.type != 'ExpiredCertificate' || !has(self.target.gateway)
                && !has(self.target.link) && !has(self.target.service)
          status:
            description: status is what came of the last run.
            properties:
              askedRun:
                type: string
              askedTime:
                description: |-
                  askedTime is when the spec, or the annotation drill-run, whose value askedRun was, was seen
                  to have changed. A run that could not be asked for in five minutes is left out.
                format: date-time
                type: string
              conditions:
                description: 'conditions: Accepted, Published, Passed.'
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
              connections:
                format: int64
                type: integer
              coordinator:
                type: string
              endedRun:
                description: |-
                  endedRun is the last run that was wanted and has been. heardRun is the last value of the
                  annotation drill-run that was followed: each is followed once.
                type: string
              failed:
                format: int64
                type: integer
              heardRun:
                type: string
              history:
                description: history are the earlier runs, the newest first, at most
                  20.
                items:
                  description: DrillResult is the end of an earlier run.
                  properties:
                    connections:
                      format: int64
                      type: integer
                    failed:
                      format: int64
                      type: integer
                    phase:
                      type: string
                    reason:
                      type: string
                    recoveryUS:
                      format: int64
                      type: integer
                    run:
                      type: string
                    startTime:
                      format: date-time
                      type: string
                  required:
                  - connections
                  - failed
                  - phase
                  - reason
                  - run
                  - startTime
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              loads:
                description: loads are how full the clusters were that took over,
                  at most 64.
                items:
                  description: DrillLoad is how full a cluster was at one service,
                    at most.
                  properties:
                    cluster:
                      type: string
                    percent:
                      description: percent of its capacity; missing is unknown.
                      format: int32
                      type: integer
                    service:
                      type: string
                  required:
                  - cluster
                  - service
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              means:
                description: |-
                  means are how gateways and operators have made the fault: SocketFilter or MinTTL (the kernel
                  drops segments), HeldBytes (what arrives is not read), or InProcess (connections are reset,
                  refused or delayed). Each uses the most faithful one that it has.
                items:
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              message:
                maxLength: 1024
                type: string
              observedGeneration:
                description: observedGeneration is the spec generation that the conditions
                  speak of.
                format: int64
                type: integer
              phase:
                description: |-
                  phase is Baseline, Injected or Restoring while the run is under way, then Passed,
                  Failed, Aborted, Refused or Simulated.
                type: string
              readings:
                description: readings are what each cluster's clients have seen of
                  each service, at most 64.
                items:
                  description: |-
                    DrillReading is what one cluster's clients have seen of one service. Times are in
                    microseconds since the fault was there; one that is missing has not happened.
                  properties:
                    activeUS:
                      format: int64
                      type: integer
                    before:
                      description: 'before and during count connections by how long
                        they took: up to 1, 2, 4 … ms.'
                      items:
                        format: int64
                        type: integer
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    client:
                      description: client is the cluster, service "namespace/name:port".
                      type: string
                    connections:
                      description: connections were begun during the fault; failed
                        were taken by nobody, slow took too long.
                      format: int64
                      type: integer
                    decidedUS:
                      format: int64
                      type: integer
                    detectedUS:
                      format: int64
                      type: integer
                    during:
                      items:
                        format: int64
                        type: integer
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    failbackFailed:
                      format: int64
                      type: integer
                    failbackUS:
                      description: |-
                        failbackUS counts from the end of the fault until connections went home again;
                        failbackFailed failed after that end.
                      format: int64
                      type: integer
                    failed:
                      format: int64
                      type: integer
                    firstSuccessUS:
                      format: int64
                      type: integer
                    from:
                      description: from and to are the clusters that served before
                        the fault and at its end.
                      type: string
                    latencyUS:
                      description: latencyUS is how long connections took after the
                        recovery, p99.
                      format: int64
                      type: integer
                    service:
                      type: string
                    slow:
                      format: int64
                      type: integer
                    steadyUS:
                      format: int64
                      type: integer
                    to:
                      type: string
                  required:
                  - client
                  - connections
                  - failbackFailed
                  - failed
                  - service
                  - slow
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              reason:
                description: reason says in one word why, message in a sentence.
                maxLength: 128
                type: string
              recovery:
                description: |-
                  recovery is the slowest service's, and missing unless the fault was in force; connections and
                  failed are all that were measured.
                type: string
              rehearsed:
                description: |-
                  rehearsed is what failed in the run, and what it had to show: spec may have changed since.
                  Nothing validates it, as the run may be another version's.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              run:
                description: run names the run that the rest speaks of; wanted the
                  one that is asked for.
                type: string
              scheduledFor:
                description: scheduledFor is the last time of spec.schedule that was
                  run.
                format: date-time
                type: string
              startTime:
                description: startTime is by the clock of coordinator, the cluster
                  that coordinated the run.
                format: date-time
                type: string
              wanted:
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
