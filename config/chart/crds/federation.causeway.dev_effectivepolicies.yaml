apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    app.kubernetes.io/part-of: causeway
  name: effectivepolicies.federation.causeway.dev
spec:
  group: federation.causeway.dev
  names:
    categories:
    - causeway
    kind: EffectivePolicy
    listKind: EffectivePolicyList
    plural: effectivepolicies
    shortNames:
    - epol
    singular: effectivepolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .spec.origin
      name: Origin
      type: string
    - jsonPath: .spec.regions
      name: Regions
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.order
      name: Order
      priority: 1
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          EffectivePolicy shows the version of a published RoutingPolicy that this cluster uses or awaits,
          wherever the policy was applied. It shows only that policy's own settings, not those that a service
          inherits from other policies.

          The operator writes it as "<origin>.<name>" in the policy's namespace, if this cluster has that
          namespace, and reverts edits. To change it, change the RoutingPolicy in the origin cluster. The
          defaults of a MeshFederation appear as "<origin>-defaults" in Causeway's own namespace.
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
            description: spec is the policy as the policy store holds it.
            properties:
              generation:
                description: |-
                  generation is the generation of the RoutingPolicy that introduced the version shown. This cluster
                  uses that version, unless the condition Ready has the reason AwaitingRollout.
                format: int64
                type: integer
              maxRecordAge:
                description: maxRecordAge is the maximum age of a cluster's health
                  records. Unset means no limit.
                type: string
              newestGeneration:
                description: |-
                  newestGeneration is the latest published generation. During a rollout, an earlier one
                  may be in effect here.
                format: int64
                type: integer
              onPartition:
                description: |-
                  onPartition is how an unreachable cluster is treated: Keep, Demote, Withdraw or
                  WithdrawWithQuorum. It shows Demote if the policy does not set that field, even if a service
                  inherits another value.
                maxLength: 32
                type: string
              order:
                description: |-
                  order is a serial number that the policy got when it was first published. If equally specific
                  policies disagree on a setting other than residency or active, the lowest number wins.
                format: int64
                type: integer
              origin:
                description: origin is the cluster that authored the policy.
                maxLength: 63
                minLength: 1
                type: string
              policyName:
                description: policyName is the policy's name in the origin cluster.
                maxLength: 253
                minLength: 1
                type: string
              regions:
                description: regions is the order of preference, best first.
                items:
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              revision:
                description: revision is the policy store's revision of the policy's
                  last change.
                format: int64
                type: integer
              rules:
                description: rules describes the rules that have no separate field,
                  as text.
                maxLength: 4096
                type: string
              scope:
                description: |-
                  scope is how the policy selects services: Name, Labels, Namespace, or Federation for the defaults
                  of a MeshFederation. Except for residency and active, a service takes each setting from the most
                  specific policy that sets it.
                maxLength: 32
                type: string
              targets:
                description: |-
                  targets are names of ServiceImports in this namespace. A selector appears as
                  "label=value", and all services as "*".
                items:
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
            required:
            - order
            - origin
            - policyName
            - regions
            - revision
            - targets
            type: object
          status:
            description: status says whether it is in force.
            properties:
              conditions:
                description: conditions holds the condition Ready.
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
              overriddenBy:
                description: |-
                  overriddenBy is the name of the EffectivePolicy that overrides this one. It is set if this policy
                  loses a setting to an equally specific one for at least one service, or if more specific policies
                  override all its settings for all its services.
                type: string
              rollout:
                description: rollout is the latest version's progress, if the policy
                  has a rollout plan.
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
              why:
                description: why explains why this version is in effect or awaited
                  here.
                maxLength: 1024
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
