# An older CRD drops the newer fields of every object. The hook of 0.5.0 would apply one when an upgrade is reverted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/part-of: causeway
    resourceRules:
      - {apiGroups: [apiextensions.k8s.io], apiVersions: [v1], operations: [UPDATE], resources: [customresourcedefinitions]}
  matchConditions:
    - name: not-deliberate
      expression: oldObject.metadata.?annotations[?'federation.causeway.dev/allow-downgrade'].orValue('') != 'true'
  variables:
    - name: schemas
      expression: "[oldObject, object].map(crd, int(crd.spec.versions[0].schema.openAPIV3Schema.?title.orValue('schema 0').substring(7)))"
  validations:
    - expression: variables.schemas[0] <= variables.schemas[1]
      reason: Forbidden
      messageExpression: >-
        'this CRD is older than the installed one, and its objects would lose their newer fields. Older operators work with the newer CRDs: ' +
        'go back with the value hooks.crds=false, and leave the CRDs as they are. To replace it all the same, run `kubectl annotate crd ' +
        object.metadata.name + ' federation.causeway.dev/allow-downgrade=true`'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-downgrade
  validationActions: [Deny]
{{- /* Each rule has a policy of its own, so that the older chart does not overwrite it. "since" is the schema that has added the field. */}}
{{- $misread := dict
  "drains" (dict "kind" "Drain" "since" 6 "when" "(has(params.spec.from) || has(params.spec.until)) && !params.?status.?endedAt.hasValue()" "ignores" "from and until, and would drain at once and without an end")
  "drains-except" (dict "kind" "Drain" "since" 7 "when" "has(params.spec.except)" "ignores" "except, and would drain those services too")
  "failoverdrills" (dict "kind" "FailoverDrill" "since" 6 "when" "params.spec.?checksOnly.orValue(false)" "ignores" "checksOnly, and would inject the fault")
  "failoverdrills-except" (dict "kind" "FailoverDrill" "since" 7 "when" "params.spec.?target.?except.hasValue()" "ignores" "target.except, and would make those services fail too") }}
{{- range $name, $rule := $misread }}
---
# The operators do not go back to a release that would misread a {{ $rule.kind }}.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade-{{ $name }}
  labels:
    {{- include "causeway.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: {{ $rule.kind }}}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ $.Release.Namespace }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments], resourceNames: [causeway-operator]}
  matchConditions:
    - name: goes-back
      expression: "[oldObject, object].map(d, int(d.spec.template.metadata.?annotations[?'federation.causeway.dev/schema'].orValue('0')) >= {{ $rule.since }}) == [true, false]"
  validations:
    - expression: "!({{ $rule.when }})"
      reason: Forbidden
      messageExpression: "'the older operator ignores {{ $rule.ignores }}: first delete the {{ $rule.kind }} ' + params.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade-{{ $name }}
  labels:
    {{- include "causeway.labels" $ | nindent 4 }}
spec:
  policyName: causeway-downgrade-{{ $name }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
{{- end }}
