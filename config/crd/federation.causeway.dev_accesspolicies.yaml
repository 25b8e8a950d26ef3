---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: accesspolicies.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: AccessPolicy
    listKind: AccessPolicyList
    plural: accesspolicies
    singular: accesspolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.accepted.mode
      name: Mode
      type: string
    - jsonPath: .spec.services
      name: Services
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Accepted")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          AccessPolicy says who may call the services that this cluster exports from the policy's namespace.
          The gateways enforce it, so it does not apply to calls that reach a pod directly. One matching rule
          in any Enforce policy that selects the service grants access.

          If no Enforce policy in this cluster selects an export, the gateways refuse all its calls if
          spec.access.default of the MeshFederation is Deny, or if a NetworkPolicy isolates its pods.
          Otherwise they enforce the policies of the other clusters that export the service or once did, and
          a call must be allowed by each cluster that has some. If no cluster has any, access is
          unrestricted.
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
            description: spec selects services, and names who may call them.
            properties:
              allow:
                description: allow lists who may call. One matching rule is enough.
                items:
                  description: AccessRule matches a call if every field that it sets
                    matches.
                  properties:
                    callers:
                      description: |-
                        callers are the workloads that may call. The calling cluster identifies its own pods, and this
                        cluster believes it, so also set clusters unless you trust all members. A client that its
                        cluster cannot identify matches no entry. Default: any.
                      items:
                        description: AccessCaller names the pods of a namespace, or
                          of one service account in it.
                        properties:
                          namespace:
                            description: namespace is the calling pod's namespace.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          serviceAccount:
                            description: |-
                              serviceAccount is the calling pod's service account. Default: every service account of the
                              namespace.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - namespace
                        type: object
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    clusters:
                      description: |-
                        clusters are the members that the call may come from. The list applies to this cluster's own
                        pods too, so name this cluster if they may call. "*" is every member. Default: any.
                      items:
                        maxLength: 63
                        type: string
                        x-kubernetes-validations:
                        - message: a cluster must be a member's name, or * for every
                            member
                          rule: self.matches('^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$')
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    regions:
                      description: |-
                        regions are the regions that the calling cluster may be in. A cluster's region is the one in
                        spec.authority.locations of the MeshFederation, or else the one that an author has signed for
                        it, when it joined or with `causewayctl cluster locate`. A cluster matches no region if it
                        has neither, or if its own spec.cluster.region differs. Default: any.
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
                  type: object
                  x-kubernetes-validations:
                  - message: 'the rule names nobody: set clusters, regions or callers'
                    rule: has(self.clusters) || has(self.regions) || has(self.callers)
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: 'the policy names nobody: add a rule with clusters, regions
                    or callers, or delete the ServiceExport to close the service'
                  rule: size(self) > 0
              callerHeader:
                description: |-
                  callerHeader makes gateways tell the pods of HTTP ports who is calling, in the request header
                  Causeway-Caller. It takes effect in mode Audit too. With it, gateways remove a client's own header
                  of that name, except on non-HTTP ports and Passthrough exports.
                type: boolean
              mode:
                default: Enforce
                description: |-
                  mode is Enforce, the default, or Audit. The rules of a policy in mode Audit neither allow nor
                  refuse a call. Gateways count allowed calls that match none of the service's Audit policies, and
                  log summaries.
                enum:
                - Enforce
                - Audit
                type: string
              services:
                description: |-
                  services are the names of the ServiceExports that the policy selects. Default: every export
                  of the namespace.
                items:
                  maxLength: 63
                  type: string
                  x-kubernetes-validations:
                  - message: 'a service must be the name of a ServiceExport in this
                      namespace: leave services out to select all'
                    rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                maxItems: 64
                minItems: 1
                type: array
                x-kubernetes-list-type: set
            required:
            - allow
            type: object
          status:
            default:
              observedGeneration: -1
            description: status reports which version of the policy is in force.
            properties:
              accepted:
                description: |-
                  accepted is the last spec that the operator accepted whole. A later spec applies even if it is
                  not accepted: an unknown cluster or region in it matches no call, and neither do the rules that
                  exceed the namespace's limit (TooManyRules).
                properties:
                  allow:
                    description: allow lists who may call. One matching rule is enough.
                    items:
                      description: AccessRule matches a call if every field that it
                        sets matches.
                      properties:
                        callers:
                          description: |-
                            callers are the workloads that may call. The calling cluster identifies its own pods, and this
                            cluster believes it, so also set clusters unless you trust all members. A client that its
                            cluster cannot identify matches no entry. Default: any.
                          items:
                            description: AccessCaller names the pods of a namespace,
                              or of one service account in it.
                            properties:
                              namespace:
                                description: namespace is the calling pod's namespace.
                                maxLength: 63
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              serviceAccount:
                                description: |-
                                  serviceAccount is the calling pod's service account. Default: every service account of the
                                  namespace.
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - namespace
                            type: object
                          maxItems: 32
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        clusters:
                          description: |-
                            clusters are the members that the call may come from. The list applies to this cluster's own
                            pods too, so name this cluster if they may call. "*" is every member. Default: any.
                          items:
                            maxLength: 63
                            type: string
                            x-kubernetes-validations:
                            - message: a cluster must be a member's name, or * for
                                every member
                              rule: self.matches('^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$')
                          maxItems: 64
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        regions:
                          description: |-
                            regions are the regions that the calling cluster may be in. A cluster's region is the one in
                            spec.authority.locations of the MeshFederation, or else the one that an author has signed for
                            it, when it joined or with `causewayctl cluster locate`. A cluster matches no region if it
                            has neither, or if its own spec.cluster.region differs. Default: any.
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
                      type: object
                      x-kubernetes-validations:
                      - message: 'the rule names nobody: set clusters, regions or
                          callers'
                        rule: has(self.clusters) || has(self.regions) || has(self.callers)
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: 'the policy names nobody: add a rule with clusters,
                        regions or callers, or delete the ServiceExport to close the
                        service'
                      rule: size(self) > 0
                  callerHeader:
                    description: |-
                      callerHeader makes gateways tell the pods of HTTP ports who is calling, in the request header
                      Causeway-Caller. It takes effect in mode Audit too. With it, gateways remove a client's own header
                      of that name, except on non-HTTP ports and Passthrough exports.
                    type: boolean
                  mode:
                    default: Enforce
                    description: |-
                      mode is Enforce, the default, or Audit. The rules of a policy in mode Audit neither allow nor
                      refuse a call. Gateways count allowed calls that match none of the service's Audit policies, and
                      log summaries.
                    enum:
                    - Enforce
                    - Audit
                    type: string
                  services:
                    description: |-
                      services are the names of the ServiceExports that the policy selects. Default: every export
                      of the namespace.
                    items:
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: 'a service must be the name of a ServiceExport in
                          this namespace: leave services out to select all'
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                required:
                - allow
                type: object
              acceptedGeneration:
                description: acceptedGeneration is the metadata.generation of that
                  spec.
                format: int64
                type: integer
              conditions:
                description: conditions are Ready, Accepted and ResolvedRefs.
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
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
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
