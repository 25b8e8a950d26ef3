# A Drain tells those who come later who asked for it: nobody signs with another's name.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-drains
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["federation.causeway.dev"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE"]
        resources: ["drains"]
  validations:
    - expression: >-
        object.metadata.?annotations[?'federation.causeway.dev/ended-by'].orValue(request.userInfo.username) == request.userInfo.username ||
        oldObject != null && oldObject.metadata.?annotations[?'federation.causeway.dev/ended-by'].orValue('') == object.metadata.annotations['federation.causeway.dev/ended-by']
      reason: Forbidden
      message: "the annotation federation.causeway.dev/ended-by must be who sets it: causewayctl undrain fills it in"
    - expression: "request.operation == 'UPDATE' || object.spec.by == request.userInfo.username || object.spec.by == 'manifest' || object.spec.by.startsWith('manifest:')"
      reason: Forbidden
      messageExpression: >-
        'spec.by must be who asks for the drain, "' + request.userInfo.username + '": causewayctl drain fills it in. In a manifest, leave it out, or begin it with "manifest:"'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-drains
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-drains
  validationActions: [Deny]
