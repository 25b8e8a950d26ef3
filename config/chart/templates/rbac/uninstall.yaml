{{- /* Both policies judge variables.federation. controllers/setup/cleanup has the same exceptions. */}}
{{- define "causeway.uninstallRule" -}}
- name: refusals
  expression: >-
    variables.federation.?status.?conditions.orValue([]).filter(c, c.type == 'SafeToUninstall' && c.status == 'False')
- name: protected
  expression: >-
    size(variables.refusals) > 0 && variables.federation.status.?memberCount.orValue(0) > 1 &&
    !has(variables.federation.metadata.deletionTimestamp) &&
    variables.federation.metadata.?annotations[?'federation.causeway.dev/allow-uninstall'].orValue('') != 'true'
- name: message
  expression: >-
    variables.refusals[0].message + '. To delete it all the same, run `kubectl annotate meshfederation ' +
    variables.federation.metadata.name + ' federation.causeway.dev/allow-uninstall=true`'
{{- end }}
{{- /* No admission policy can protect another, so a prune must leave these alone. */}}
{{- define "causeway.uninstallMetadata" -}}
labels:
  {{- include "causeway.labels" . | nindent 2 }}
annotations:
  {{- include "causeway.noPrune" . | nindent 2 }}
{{- end -}}
# While other members depend on this cluster, its MeshFederation cannot be deleted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-uninstall
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["federation.causeway.dev"]
        apiVersions: ["*"]
        operations: ["DELETE"]
        resources: ["meshfederations"]
  variables:
    - name: federation
      expression: oldObject
    {{- include "causeway.uninstallRule" . | nindent 4 }}
  validations:
    - expression: "!variables.protected"
      reason: Forbidden
      messageExpression: "'' + variables.message"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-uninstall
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
spec:
  policyName: causeway-uninstall
  validationActions: [Deny]
---
# Nor can what those members need here. The list has nothing that an upgrade deletes, except the
# member of the store, which is protected only while it votes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-uninstall-workloads
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
spec:
  # Without the CRD of its parameter, the policy would else deny every deletion of these kinds.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace }}
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [DELETE], resources: [namespaces, services, serviceaccounts, configmaps]}
      - {apiGroups: [apps], apiVersions: ["*"], operations: [DELETE], resources: [deployments, statefulsets]}
      - {apiGroups: [rbac.authorization.k8s.io], apiVersions: ["*"], operations: [DELETE], resources: [roles, rolebindings, clusterroles, clusterrolebindings]}
      - {apiGroups: [apiextensions.k8s.io], apiVersions: ["*"], operations: [DELETE], resources: [customresourcedefinitions]}
  matchConditions:
    # Not resourceNames, which do not apply when a whole collection is deleted.
    - name: needed-by-other-members
      expression: >-
        request.resource.resource == 'namespaces' ||
        oldObject.metadata.name in ['causeway-operator', 'causeway-gateway', 'causeway-store', 'meshfederations.federation.causeway.dev']
  variables:
    - name: federation
      expression: params
    {{- include "causeway.uninstallRule" . | nindent 4 }}
  validations:
    - expression: "!variables.protected || oldObject.metadata.name == 'causeway-store' && variables.refusals[0].reason != 'StoreVoter'"
      reason: Forbidden
      messageExpression: "'' + variables.message"
    # A prune deletes everything at once. Only a running operator can withdraw the cluster, and take the finalizers off.
    - expression: >-
        request.resource.resource != 'namespaces' && (oldObject.metadata.name != 'causeway-operator' || request.resource.resource == 'services') ||
        !params.metadata.?finalizers.orValue([]).exists(f, f.startsWith('federation.causeway.dev/')) ||
        params.metadata.?annotations[?'federation.causeway.dev/allow-uninstall'].orValue('') == 'true' && !has(params.metadata.deletionTimestamp)
      reason: Forbidden
      messageExpression: >-
        'the operators have yet to withdraw this cluster: delete the MeshFederation ' + params.metadata.name +
        ', and delete this again when that is gone. If no operator runs, run `causewayctl uninstall` first'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-uninstall-workloads
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
spec:
  policyName: causeway-uninstall-workloads
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
