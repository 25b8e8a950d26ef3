---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: drains.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: Drain
    listKind: DrainList
    plural: drains
    singular: drain
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Active")].status
      name: Active
      type: string
    - jsonPath: .spec.region
      name: Region
      type: string
    - jsonPath: .spec.cluster
      name: Cluster
      type: string
    - jsonPath: .spec.service.name
      name: Service
      type: string
    - jsonPath: .status.endsAt
      name: Ends
      type: string
    - jsonPath: .spec.by
      name: By
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.zone.name
      name: Zone
      type: string
    - jsonPath: .status.conditions[?(@.type=="Empty")].status
      name: Empty
      type: string
    - jsonPath: .spec.why
      name: Why
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Active")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Drain moves new connections away from a region or cluster, for all services or for one, or from a
          zone. Create it in an author, which is a cluster that may change the federation. Once active, it
          applies in all clusters. The drained place remains a last resort, and calls to the pods of a
          headless service do not move.

          `causewayctl drain` previews and creates it, and `causewayctl undrain` ends it. Unless spec.force
          is set, the operator refuses a Drain that would leave a service with no other cluster. It normally
          also refuses moving calls from a working cluster to one known to fail.

          A Drain is immutable, so that it records who requested it and why. The operator deletes it a week
          after it expires, unless it was applied from a manifest.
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
            description: spec is what is drained, for how long, by whom and why.
            properties:
              by:
                default: manifest
                description: |-
                  by says who created the drain. `causewayctl drain` fills in your Kubernetes user name. In a
                  manifest, leave the default, "manifest", or write "manifest:" and any text, which is not
                  verified. The API server refuses any other value that is not the name of the user who creates the
                  Drain.
                maxLength: 253
                minLength: 1
                type: string
              closeAfter:
                description: |-
                  closeAfter is how long open connections stay once new ones go elsewhere, 1s to 24h. Gateways then
                  close each connection in a pause between requests, and at the latest after 2.5 times this period.
                  The connectionDrain of a service's policy applies instead if it is shorter, or if it is Never.
                  Default: the policy's connectionDrain, or else the gateways' --connection-drain.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: closeAfter must lie between 1s and 24h
                  rule: duration(self) >= duration('1s') && duration(self) <= duration('24h')
              cluster:
                description: cluster is the member that is drained.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'a cluster name must be a DNS label: lower-case letters,
                    digits and ''-'', beginning and ending with a letter or digit'
                  rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
              except:
                description: |-
                  except lists up to 64 services that are not drained. A listed service still moves if its policy
                  keeps it near a service that is drained.
                items:
                  description: DrainedService names a service.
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
              for:
                description: |-
                  for is how long the drain lasts from its beginning, 1m to 720h. Without this field and until, the
                  drain lasts until it is deleted. If the cluster that created it is down, each other member ends it
                  at most this long after first seeing it.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: for must lie between 1m and 720h
                  rule: duration(self) >= duration('1m') && duration(self) <= duration('720h')
              force:
                description: |-
                  force skips the preflight checks, and drains even if calls would move to a cluster that is known
                  to fail. It also allows draining a service's last cluster, which then keeps getting that
                  service's calls as a last resort.
                type: boolean
              from:
                description: |-
                  from is when the drain begins, on this cluster's clock. Until then, the condition Safe says
                  whether the operator would refuse the drain on the evidence so far. Default: when the Drain is
                  created.
                format: date-time
                type: string
              ramp:
                description: |-
                  ramp is how long it takes until all new connections go elsewhere, 1s to 1h. Default: each
                  policy's spill.ramp.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: ramp must lie between 1s and 1h
                  rule: duration(self) >= duration('1s') && duration(self) <= duration('1h')
              region:
                description: region is the region whose clusters are drained.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'a region must look like a label value: letters, digits,
                    ''-'', ''_'' and ''.'', beginning and ending with a letter or
                    digit'
                  rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
              returnRamp:
                description: |-
                  returnRamp is how long traffic takes to return after the drain, 1s to 1h. Default: each policy's
                  spill.ramp.
                pattern: ^([0-9]+(\.[0-9]+)?(s|m|h))+$
                type: string
                x-kubernetes-validations:
                - message: returnRamp must lie between 1s and 1h
                  rule: duration(self) >= duration('1s') && duration(self) <= duration('1h')
              service:
                description: 'service restricts the drain to one service. Default:
                  all services.'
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
              until:
                description: |-
                  until is when the drain ends, at most 720h after it begins. Use it in Git: a Drain
                  that is applied after that time does nothing.
                format: date-time
                type: string
              why:
                description: why is the reason for the drain, as free text.
                maxLength: 512
                type: string
              zone:
                description: zone is the zone whose gateways and pods are drained.
                properties:
                  cluster:
                    description: 'cluster restricts the drain to one member. Default:
                      all members that have the zone.'
                    maxLength: 63
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'a cluster name must be a DNS label: lower-case letters,
                        digits and ''-'', beginning and ending with a letter or digit'
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  name:
                    description: name is the value of the nodes' label topology.kubernetes.io/zone.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
            type: object
            x-kubernetes-validations:
            - message: a drain needs a region or a cluster, and not both
              rule: has(self.zone) || has(self.region) != has(self.cluster)
            - message: 'zone cannot be combined with region, cluster or service: zone.cluster
                restricts it to one member'
              rule: '!has(self.zone) || !has(self.region) && !has(self.cluster) &&
                !has(self.service)'
            - message: 'a drain cannot be changed: delete it (causewayctl undrain)
                and ask for another one'
              rule: self == oldSelf
            - message: a drain ends by for or by until, not both
              rule: '!has(self.until) || !has(self.__for__)'
            - message: until must lie after from, by at most 720h
              rule: '!has(self.from) || !has(self.until) || self.from < self.until
                && self.until - self.from <= duration(''720h'')'
            - message: 'except is for a drain of all services: leave out service'
              rule: '!has(self.except) || !has(self.service)'
            - message: 'a zone is taken out of use as a whole: leave out except, ramp,
                returnRamp and closeAfter'
              rule: '!has(self.zone) || !(has(self.except) || has(self.ramp) || has(self.returnRamp)
                || has(self.closeAfter))'
          status:
            default:
              observedGeneration: -1
            description: status reports whether the drain is in effect.
            properties:
              conditions:
                description: conditions holds the conditions Active, Ready, Safe and
                  Empty.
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
              endedAt:
                description: endedAt is when the drain was withdrawn because it expired
                  or another author ended it.
                format: date-time
                type: string
              endsAt:
                description: endsAt is when the drain expires, on this cluster's clock.
                  It is unset without spec.for and spec.until.
                format: date-time
                type: string
              observedGeneration:
                description: observedGeneration is the generation that the conditions
                  describe.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: schema 11
        type: object
    served: true
    storage: true
    subresources:
      status: {}
