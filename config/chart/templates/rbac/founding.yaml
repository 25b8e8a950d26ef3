# A cluster that has joined in a founder's place does not take that founder's old manifests: cert-manager would overwrite
# its keys for the store.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-founding
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace }}
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: causeway-store
        app.kubernetes.io/part-of: causeway
    resourceRules:
      - {apiGroups: [cert-manager.io], apiVersions: ["*"], operations: [CREATE], resources: [certificates]}
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}
  validations:
    - expression: "!params.?status.?admitted.orValue(false) || request.resource.resource == 'configmaps' && dyn(object).?data[?'ROLE'].orValue('') != 'Founder'"
      reason: Forbidden
      message: "this cluster has joined its federation, and this manifest would found another store: keep federation.members or join.tokenSecretName"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-founding
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-founding
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
