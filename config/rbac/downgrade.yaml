# Rendered from config/chart by `make generate`: edit there.
# An older CRD drops the newer fields of every object. The hook of 0.5.0 would apply one when an upgrade is reverted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-downgrade
  validationActions: [Deny]
---
# The operators do not go back to a release that would misread a Drain.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade-drains
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: Drain}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: causeway-system
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments], resourceNames: [causeway-operator]}
  matchConditions:
    - name: goes-back
      expression: "[oldObject, object].map(d, int(d.spec.template.metadata.?annotations[?'federation.causeway.dev/schema'].orValue('0')) >= 6) == [true, false]"
  validations:
    - expression: "!((has(params.spec.from) || has(params.spec.until)) && !params.?status.?endedAt.hasValue())"
      reason: Forbidden
      messageExpression: "'the older operator ignores from and until, and would drain at once and without an end: first delete the Drain ' + params.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade-drains
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-downgrade-drains
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
# The operators do not go back to a release that would misread a Drain.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade-drains-except
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: Drain}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: causeway-system
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments], resourceNames: [causeway-operator]}
  matchConditions:
    - name: goes-back
      expression: "[oldObject, object].map(d, int(d.spec.template.metadata.?annotations[?'federation.causeway.dev/schema'].orValue('0')) >= 7) == [true, false]"
  validations:
    - expression: "!(has(params.spec.except))"
      reason: Forbidden
      messageExpression: "'the older operator ignores except, and would drain those services too: first delete the Drain ' + params.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade-drains-except
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-downgrade-drains-except
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
# The operators do not go back to a release that would misread a FailoverDrill.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade-failoverdrills
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: FailoverDrill}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: causeway-system
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments], resourceNames: [causeway-operator]}
  matchConditions:
    - name: goes-back
      expression: "[oldObject, object].map(d, int(d.spec.template.metadata.?annotations[?'federation.causeway.dev/schema'].orValue('0')) >= 6) == [true, false]"
  validations:
    - expression: "!(params.spec.?checksOnly.orValue(false))"
      reason: Forbidden
      messageExpression: "'the older operator ignores checksOnly, and would inject the fault: first delete the FailoverDrill ' + params.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade-failoverdrills
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-downgrade-failoverdrills
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
# The operators do not go back to a release that would misread a FailoverDrill.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade-failoverdrills-except
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: FailoverDrill}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: causeway-system
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments], resourceNames: [causeway-operator]}
  matchConditions:
    - name: goes-back
      expression: "[oldObject, object].map(d, int(d.spec.template.metadata.?annotations[?'federation.causeway.dev/schema'].orValue('0')) >= 7) == [true, false]"
  validations:
    - expression: "!(params.spec.?target.?except.hasValue())"
      reason: Forbidden
      messageExpression: "'the older operator ignores target.except, and would make those services fail too: first delete the FailoverDrill ' + params.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade-failoverdrills-except
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-downgrade-failoverdrills-except
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
