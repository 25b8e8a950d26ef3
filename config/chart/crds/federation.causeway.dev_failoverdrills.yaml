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
    - jsonPath: .status.nextRun
      name: Next run
      type: string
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
          FailoverDrill injects a fault into a region, cluster, zone, gateway, service, link or control
          plane for a limited time, and measures what clients notice. The gateways measure with probes,
          which are test connections or, for the faults Error and Hang and for a Delay of single services,
          test requests. Apply the drill in an author, which is a cluster that may change the federation.
          The same name and spec in several clusters is one drill.

          Without spec.schedule, it runs when it is created and when its spec changes. With spec.schedule,
          it runs at the scheduled times instead. `causewayctl drill run` starts a run in either case. The
          fault ends by itself, even if every operator fails.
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
            description: spec describes the fault, the objectives and the guards.
            properties:
              checks:
                description: |-
                  checks are requests that gateways send to up to 8 standbys, before the fault and during it. A
                  standby is a cluster that would take over a service from the target. A service without a check
                  gets its export's health check (if on a Service port) or, on an HTTP port, an empty request. A
                  drill of a gateway, zone or control plane, or with the fault Loss, Delay or Capacity, sends none
                  of these unless it has checks or checksOnly.
                items:
                  description: DrillCheck is a request that shows whether a service
                    works.
                  properties:
                    grpc:
                      description: grpc is a call of grpc.health.v1.Health/Check,
                        which must answer SERVING.
                      properties:
                        service:
                          description: 'service is the name that the call asks about.
                            Default: the whole server.'
                          maxLength: 256
                          type: string
                      type: object
                    http:
                      description: http is a request without TLS, custom headers or
                        a body.
                      properties:
                        contains:
                          description: |-
                            contains is a text that the first 64 KiB of the body must have. It cannot be combined with the
                            method HEAD.
                          maxLength: 256
                          type: string
                        method:
                          description: method is GET, the default, or HEAD.
                          enum:
                          - GET
                          - HEAD
                          type: string
                        path:
                          description: |-
                            path is the path and query. Each ServiceExport outside the target must allow it in the annotation
                            federation.causeway.dev/drill-paths, unless it is the path and port of that export's own health
                            check.
                          maxLength: 256
                          type: string
                          x-kubernetes-validations:
                          - message: path must begin with one slash and have no host,
                              space or control character, such as /cart
                            rule: self.matches('^/[!-~]*$') && !self.startsWith('//')
                        status:
                          description: status is the expected status. Default 200.
                            Redirects are not followed.
                          format: int32
                          maximum: 499
                          minimum: 200
                          type: integer
                      required:
                      - path
                      type: object
                    port:
                      description: |-
                        port is the Service's TCP port that gets the request. It is required if the Service has several.
                        Default: its only TCP port.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      type: integer
                    service:
                      description: service is the service whose standby clusters get
                        the request.
                      properties:
                        name:
                          description: name is the service's name.
                          maxLength: 63
                          minLength: 1
                          type: string
                        namespace:
                          description: namespace is the service's namespace.
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - name
                      - namespace
                      type: object
                  required:
                  - service
                  type: object
                  x-kubernetes-validations:
                  - message: a check must have exactly one of http and grpc
                    rule: has(self.http) != has(self.grpc)
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              checksOnly:
                description: checksOnly sends the checks, and injects no fault.
                type: boolean
              dryRun:
                description: |-
                  dryRun stops after the pre-flight check: the phase is Simulated if that check passes, and
                  otherwise Refused. The drill injects no fault, and sends no probes or checks.
                type: boolean
              duration:
                default: 20s
                description: duration is how long the fault lasts, 5s to 10m. Default
                  20s.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: duration must lie between 5s and 10m
                  rule: duration(self) >= duration('5s') && duration(self) <= duration('10m')
              fault:
                default:
                  type: BlackHole
                description: 'fault is how the target fails. Default: BlackHole.'
                properties:
                  delay:
                    description: delay is what Delay adds to each round trip, 1ms
                      to 10s.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                    type: string
                    x-kubernetes-validations:
                    - message: delay must lie between 1ms and 10s
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10s')
                  jitter:
                    description: jitter is the maximum random addition to delay, up
                      to 10s.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s))+$
                    type: string
                    x-kubernetes-validations:
                    - message: jitter must be 10s at most
                      rule: duration(self) <= duration('10s')
                  percent:
                    description: |-
                      percent is the share that Loss drops (above 0), that Capacity still accepts (below 100),
                      or of the calls that Error and Hang affect (above 0; default 100).
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                  type:
                    default: BlackHole
                    description: |-
                      type is the kind of fault. BlackHole, the default, drops packets as a cut link does. Refuse resets
                      connections and refuses new ones. Loss drops a share of the TCP segments. For single services,
                      these three instead fail attempts to reach them. Delay delays what the target sends to other
                      clusters. Capacity accepts only a share of new connections and requests. ExpiredCertificate makes
                      other clusters treat the target's gateway certificates as expired. With Error, the target's
                      gateways fail calls from other clusters in place of the pods: HTTP requests get 500, gRPC calls
                      get UNAVAILABLE, and new TCP connections are reset. With Hang, they accept such calls and never
                      answer. Error and Hang need a region or cluster as the target, and are measured on requests.
                    enum:
                    - BlackHole
                    - Refuse
                    - Loss
                    - Delay
                    - Capacity
                    - ExpiredCertificate
                    - Error
                    - Hang
                    type: string
                type: object
                x-kubernetes-validations:
                - message: fault.percent is required for Loss and Capacity, optional
                    for Error and Hang, and not allowed for other types
                  rule: has(self.percent) == (self.type in ['Loss', 'Capacity']) ||
                    self.type in ['Error', 'Hang']
                - message: fault.delay is required for Delay, and not allowed for
                    other types
                  rule: has(self.delay) == (self.type == 'Delay')
                - message: fault.jitter is allowed only for Delay
                  rule: '!has(self.jitter) || self.type == ''Delay'''
              force:
                description: |-
                  force runs the drill even if the pre-flight check predicts a service without a healthy cluster or
                  without its active cluster, too little capacity or a missed objective, or finds a cluster that is
                  awaiting a manual failback. It also injects the fault if a standby fails a check beforehand. The
                  guards and the objectives still apply.
                type: boolean
              guards:
                default:
                  blastRadius: 50
                  maxConcurrent: 1
                  maxErrorRate: 25%
                description: guards are limits that refuse or abort the drill. A run
                  with checksOnly ignores them.
                properties:
                  blastRadius:
                    default: 50
                    description: |-
                      blastRadius is the percentage of the federation's clusters that drills may make fail at once. This
                      drill's clusters count in full even if only one service or their control plane fails. blastRadius
                      does not limit a drill of a gateway, zone or link. Default 50.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  maxConcurrent:
                    default: 1
                    description: |-
                      maxConcurrent is how many drills may run in the federation at once, including this one. The
                      lowest value among this drill and the running ones applies. A run that would exceed it is normally
                      refused. Default 1.
                    format: int32
                    maximum: 4
                    minimum: 1
                    type: integer
                  maxErrorRate:
                    default: 25%
                    description: |-
                      maxErrorRate is the share of failures, over 10 s, above which the drill is aborted. It applies
                      to each calling cluster and affected service, for real clients' calls and for the drill's
                      probes. Each TCP connection or HTTP request that the fault cuts counts as one failure. Default
                      25%.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  quietHours:
                    description: |-
                      quietHours are daily periods, in UTC, in which the drill does not start. A run that is due in
                      such a period is refused, not postponed.
                    items:
                      description: DrillQuietHours go from one time of day to another,
                        past midnight if that is not later.
                      properties:
                        from:
                          description: from is the start of the period, as HH:MM.
                          maxLength: 5
                          pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                          type: string
                        to:
                          description: |-
                            to is the end of the period, as HH:MM. If it is not later than from, the period spans
                            midnight.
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
              localCallers:
                description: |-
                  localCallers makes the service fail for the clients inside the target too, and measures them. It
                  needs target.service, and the fault BlackHole or Refuse.
                type: boolean
              objectives:
                default:
                  maxErrorRate: 0%
                description: objectives are the results that the drill needs in order
                  to pass.
                properties:
                  latency:
                    description: |-
                      latency is the limit on the p99 duration of the drill's probes after recovery, 1ms to 1m. That
                      is the time to open a connection or, if the probes are requests, to get a response. A probe that
                      takes longer counts as slow, and can delay the recovery. Default: no limit on the p99, and a probe
                      is slow after 1s.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: latency must lie between 1ms and 1m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('1m')
                  maxErrorRate:
                    default: 0%
                    description: |-
                      maxErrorRate is the share of the drill's probes that may fail, such as "0.5%". It applies to
                      each calling cluster and service port, and includes failures during the failback. Default 0%.
                      With Error and Hang it must be above 0%, or the drill is refused unless force is set.
                    maxLength: 6
                    type: string
                    x-kubernetes-validations:
                    - message: maxErrorRate must be written in percent from 0% to
                        100% with at most one decimal, such as 0.5%
                      rule: self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')
                  recoveryTime:
                    description: |-
                      recoveryTime is the limit on status.readings[].steadyUS, the time from the start of the fault
                      until the drill's probes succeed steadily. It is 1ms to 10m. Default: traffic must recover before
                      the fault ends, except that a drill with the fault Loss, Delay or Capacity can pass without a
                      recovery.
                    pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m))+$
                    type: string
                    x-kubernetes-validations:
                    - message: recoveryTime must lie between 1ms and 10m
                      rule: duration(self) >= duration('1ms') && duration(self) <=
                        duration('10m')
                type: object
              schedule:
                description: |-
                  schedule repeats the drill. It has five cron fields, in UTC, such as "0 10 * * 1", or is
                  @hourly, @daily, @weekly or @monthly. Default: no repetition.
                maxLength: 100
                type: string
                x-kubernetes-validations:
                - message: 'schedule must have five fields: minute, hour, day of month,
                    month, day of week; or be @hourly, @daily, @weekly or @monthly'
                  rule: self == '' || self.matches('^[^ ]+( [^ ]+){4}$') || self in
                    ['@hourly', '@daily', '@weekly', '@monthly']
              target:
                description: target is what fails. An unknown target is refused with
                  reason UnknownTarget.
                properties:
                  cluster:
                    description: cluster is the cluster that fails.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  controlPlane:
                    description: |-
                      controlPlane is what the leading operators of the region or cluster lose: PolicyStore, APIServer
                      or Gossip. A PolicyStore drill with a duration above 1m is refused. Traffic is measured and
                      should be unaffected.
                    enum:
                    - PolicyStore
                    - APIServer
                    - Gossip
                    type: string
                  except:
                    description: |-
                      except are the services of a region or cluster that do not fail, at most 64. Each of the others
                      fails as it would with target.service, and the links stay up.
                    items:
                      description: DrillService names a service.
                      properties:
                        name:
                          description: name is the service's name.
                          maxLength: 63
                          minLength: 1
                          type: string
                        namespace:
                          description: namespace is the service's namespace.
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - name
                      - namespace
                      type: object
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  gateway:
                    description: gateway restricts the fault to one gateway replica
                      of the cluster.
                    maxLength: 253
                    minLength: 1
                    type: string
                  link:
                    description: |-
                      link is one direction between two clusters. The fault affects both requests and responses in that
                      direction, so the drill measures the clients of both clusters. Refuse and Capacity affect both
                      directions.
                    properties:
                      from:
                        description: from is the cluster whose packets are affected.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a cluster name must be a DNS label: lower-case
                            letters, digits and ''-'', beginning and ending with a
                            letter or digit'
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      to:
                        description: to is the cluster that those packets are sent
                          to.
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
                    - message: link.from and link.to must be different clusters
                      rule: self.from != self.to
                  region:
                    description: region is the region whose clusters fail, as seen
                      from all others.
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a region must look like a label value: letters, digits,
                        ''-'', ''_'' and ''.'', beginning and ending with a letter
                        or digit'
                      rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                  service:
                    description: |-
                      service restricts the failure of a region or cluster to one service. The fault then affects new
                      calls, and cuts no open connection. Clients inside the target are not affected, unless
                      localCallers is set.
                    properties:
                      name:
                        description: name is the service's name.
                        maxLength: 63
                        minLength: 1
                        type: string
                      namespace:
                        description: namespace is the service's namespace.
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - name
                    - namespace
                    type: object
                  zone:
                    description: |-
                      zone is one zone of a cluster. Its gateways get the fault. Its pods keep running, but get calls
                      only as a last resort, unless the fault is Loss, Delay or Capacity.
                    properties:
                      cluster:
                        description: cluster is the member.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'a cluster name must be a DNS label: lower-case
                            letters, digits and ''-'', beginning and ending with a
                            letter or digit'
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      name:
                        description: name is the value of the nodes' label topology.kubernetes.io/zone.
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - cluster
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: target must name exactly one of region, cluster and link,
                    or a zone
                  rule: '[has(self.region), has(self.cluster), has(self.link), has(self.zone)].filter(x,
                    x).size() == 1'
                - message: target.zone cannot be combined with controlPlane or service
                  rule: '!has(self.zone) || !has(self.controlPlane) && !has(self.service)'
                - message: target.gateway needs target.cluster
                  rule: '!has(self.gateway) || has(self.cluster)'
                - message: target.controlPlane cannot be combined with gateway, link
                    or service
                  rule: '!has(self.controlPlane) || !has(self.gateway) && !has(self.link)
                    && !has(self.service)'
                - message: target.service cannot be combined with gateway or link
                  rule: '!has(self.service) || !has(self.gateway) && !has(self.link)'
                - message: target.except needs a whole region or cluster
                  rule: '!has(self.except) || !(has(self.gateway) || has(self.link)
                    || has(self.zone) || has(self.controlPlane) || has(self.service))'
            required:
            - target
            type: object
            x-kubernetes-validations:
            - message: target.controlPlane needs the fault type BlackHole or Refuse
              rule: '!has(self.target.controlPlane) || self.fault.type in [''BlackHole'',
                ''Refuse'']'
            - message: ExpiredCertificate applies only to a whole region or cluster
              rule: self.fault.type != 'ExpiredCertificate' || !has(self.target.gateway)
                && !has(self.target.link) && !has(self.target.service)
            - message: 'ExpiredCertificate spares no service: leave out target.except'
              rule: '!has(self.target.except) || self.fault.type != ''ExpiredCertificate'''
          status:
            default:
              observedGeneration: -1
            description: status is the result of the last run.
            properties:
              askedRun:
                description: askedRun is the value of the drill-run annotation at
                  askedTime.
                type: string
              askedTime:
                description: |-
                  askedTime is when the operator saw the spec or the drill-run annotation change. The operator
                  skips a run that it cannot write to the policy store within five minutes of this time, or of the
                  run's scheduled time if that is later.
                format: date-time
                type: string
              conditions:
                description: |-
                  conditions are Ready, Accepted, Published and Passed. Ready repeats Accepted; Passed has the
                  result of the run.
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
                description: connections is the number of probes that started during
                  the fault, in all calling clusters.
                format: int64
                type: integer
              coordinator:
                description: coordinator is the cluster that coordinated the run.
                type: string
              endedRun:
                description: endedRun is the ID of the last requested run that has
                  ended.
                type: string
              failed:
                description: |-
                  failed is the number of probes that failed during the fault or the failback, in all calling
                  clusters. If no fault has started, it counts the probes that have failed so far.
                format: int64
                type: integer
              heardRun:
                description: heardRun is the last value of the drill-run annotation
                  that requested a run.
                type: string
              history:
                description: history lists earlier runs, newest first.
                items:
                  description: DrillResult is the end of an earlier run.
                  properties:
                    connections:
                      description: connections is the number of probes that started
                        during the fault.
                      format: int64
                      type: integer
                    failed:
                      description: failed is the run's final status.failed.
                      format: int64
                      type: integer
                    notRecovered:
                      description: |-
                        notRecovered names the calling clusters whose traffic did not recover. recoveryUS is then
                        unset.
                      type: string
                    phase:
                      description: phase is the run's final phase.
                      type: string
                    reason:
                      description: reason is the cause of that phase.
                      type: string
                    recoveryUS:
                      description: recoveryUS is the recovery time in microseconds.
                      format: int64
                      type: integer
                    run:
                      description: run is the run's ID.
                      type: string
                    startTime:
                      description: startTime is when the run started.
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
                description: loads are the peak loads of the clusters that took over.
                items:
                  description: DrillLoad is how full a cluster was at one service,
                    at most.
                  properties:
                    cluster:
                      description: cluster is the cluster that took over.
                      type: string
                    percent:
                      description: |-
                        percent is the peak load as a percentage of the capacity. It is unset unless the cluster's export
                        states a capacity in the annotation federation.causeway.dev/endpoint-connections.
                      format: int32
                      type: integer
                    service:
                      description: service is the service port, as "namespace/name:port".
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
                  means are the methods that injected the fault: SocketFilter or MinTTL (the kernel drops
                  segments), HeldBytes (the process stops reading), or InProcess (the process resets,
                  refuses, delays or answers calls).
                items:
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              message:
                description: message explains the reason.
                maxLength: 1024
                type: string
              missedObjectives:
                description: |-
                  missedObjectives names the objectives that a failed run has missed: recoveryTime, maxErrorRate or
                  latency.
                items:
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              nextRun:
                description: nextRun is the next time of the schedule.
                format: date-time
                type: string
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
              phase:
                description: |-
                  phase is Baseline, Injected or Restoring while the run is under way, then Passed,
                  Failed, Aborted, Refused or Simulated.
                type: string
              readings:
                description: |-
                  readings are the measurements for each calling cluster and TCP service port. A cluster reports
                  its worst 32 ports. The list has at most 8 entries during a run and 64 after it, and keeps those
                  that miss an objective in preference to others. Fields that end in US are in microseconds, and
                  unset if the event did not occur. detectedUS, decidedUS, activeUS, firstSuccessUS and steadyUS
                  count from the start of the fault, and are those of the calling cluster's slowest gateway.
                items:
                  description: |-
                    DrillReading is what one cluster's clients have seen of one service. Times are in
                    microseconds since the fault was there; one that is missing has not happened.
                  properties:
                    activeUS:
                      description: activeUS is when the route table from the operator
                        stopped preferring the cluster in from.
                      format: int64
                      type: integer
                    answers:
                      description: answers are what real callers have got before,
                        during and after the fault.
                      items:
                        description: DrillAnswers is what real callers have got from
                          one cluster in one period.
                        properties:
                          calls:
                            additionalProperties:
                              format: int64
                              type: integer
                            description: |-
                              calls counts the calls by result: 2xx, 3xx, 401/403, 404/410, 429, other 4xx, failed, abandoned,
                              and connected for TCP.
                            type: object
                          cluster:
                            description: cluster is the cluster that answered.
                            type: string
                          p50US:
                            description: p50US is the slowest gateway's median time
                              until the response began, rounded up to 1, 2, 4 … ms.
                            format: int64
                            type: integer
                          p99US:
                            description: p99US is the slowest gateway's p99 time until
                              the response began, rounded up to 1, 2, 4 … ms.
                            format: int64
                            type: integer
                          period:
                            description: period is Before, During or After the fault.
                            type: string
                        required:
                        - cluster
                        - period
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    before:
                      description: |-
                        before is a histogram of the durations of successful probes before the fault, with buckets up to
                        1, 2, 4 … ms.
                      items:
                        format: int64
                        type: integer
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    checks:
                      description: checks has results for up to 8 standbys.
                      items:
                        description: DrillCheckResult is what one standby has made
                          of a port's checks.
                        properties:
                          check:
                            description: check names the request with the worst result.
                            type: string
                          cluster:
                            description: cluster is the standby cluster that was checked.
                            type: string
                          failed:
                            description: |-
                              failed is how many of the requests in sent failed. The result is Failed if at least two, and at
                              least a fifth, did.
                            format: int64
                            type: integer
                          finding:
                            description: finding says how the check failed, or why
                              the check was not sent.
                            type: string
                          result:
                            description: |-
                              result is Passed, Failed, NotChecked, Pending, or Answered. Answered means that the standby
                              answered an empty request, which does not show that the service works.
                            type: string
                          sent:
                            description: |-
                              sent is how often one gateway has sent the request in one period: either before the fault or
                              during it, whichever had the worse result.
                            format: int64
                            type: integer
                        required:
                        - check
                        - cluster
                        - failed
                        - result
                        - sent
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    client:
                      description: client is the calling cluster.
                      type: string
                    connections:
                      description: connections is the number of probes that started
                        during the fault.
                      format: int64
                      type: integer
                    decidedUS:
                      description: |-
                        decidedUS is when the calling gateways considered the `from` cluster down, or moved all calls off
                        its degraded pods.
                      format: int64
                      type: integer
                    detectedUS:
                      description: |-
                        detectedUS is when the calling gateways first noticed the fault, for example by finding the `from`
                        cluster unreachable.
                      format: int64
                      type: integer
                    during:
                      description: |-
                        during is a histogram of the durations of successful probes during the fault, with buckets up to
                        1, 2, 4 … ms.
                      items:
                        format: int64
                        type: integer
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    failbackFailed:
                      description: failbackFailed is the number of probes that started
                        after the fault had ended, and failed.
                      format: int64
                      type: integer
                    failbackUS:
                      description: |-
                        failbackUS is the time from the end of the fault until the probes again succeeded at the clusters
                        that had served them before it.
                      format: int64
                      type: integer
                    failed:
                      description: |-
                        failed is the number of probes that started during the fault and failed. Until the fault starts,
                        it counts the probes that have failed so far.
                      format: int64
                      type: integer
                    firstSuccessUS:
                      description: firstSuccessUS is when a probe that started during
                        the fault first succeeded.
                      format: int64
                      type: integer
                    from:
                      description: from is the cluster that accepted most of one gateway's
                        probes before the fault.
                      type: string
                    latencyUS:
                      description: |-
                        latencyUS is the slowest gateway's p99 duration of successful probes from the recovery to the
                        fault's end. With Loss, Delay or Capacity and no recovery, it covers the whole fault.
                      format: int64
                      type: integer
                    service:
                      description: service is the service port, as "namespace/name:port".
                      type: string
                    slow:
                      description: |-
                        slow is the number of probes during the fault that succeeded, but took longer than
                        objectives.latency, or than 1 s if that is not set.
                      format: int64
                      type: integer
                    stallUS:
                      description: |-
                        stallUS is the duration of the slowest probe during the fault, minus the median duration after
                        recovery. A failed probe counts as lasting until a later one succeeded.
                      format: int64
                      type: integer
                    standbyFailed:
                      description: |-
                        standbyFailed is true if a standby failed a check from the calling cluster, or answered that
                        cluster's real calls clearly worse than they were answered without the fault.
                      type: boolean
                    steadyUS:
                      description: |-
                        steadyUS is the recovery time: the start of the first full second in which the probes succeeded
                        at their first attempt and were not slow. If the probes are requests, or single services fail,
                        one probe in that second may be an exception.
                      format: int64
                      type: integer
                    to:
                      description: |-
                        to is the cluster that accepted most of one gateway's probes in the fault's last second, or until
                        then its latest probe.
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
                description: reason is the cause of the phase, in one word.
                maxLength: 128
                type: string
              recovery:
                description: |-
                  recovery is the longest recovery time of all calling clusters and service ports, or a text such as
                  "not recovered: eu-west". It is unset if a measurement is missing, or if the fault did not take effect.
                type: string
              rehearsed:
                description: |-
                  rehearsed is the target, fault, duration and objectives of the run; the spec may have
                  changed since. It is not validated, because another version may have written it.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              run:
                description: run is the ID of the run that this status describes.
                type: string
              scheduledFor:
                description: scheduledFor is the last scheduled time at which a run
                  became due.
                format: date-time
                type: string
              startTime:
                description: startTime is when the run started, on the coordinator's
                  clock.
                format: date-time
                type: string
              wanted:
                description: wanted is the ID of the most recently requested run.
                type: string
            type: object
        required:
        - spec
        title: schema 11
        type: object
    served: true
    storage: true
    subresources:
      status: {}
