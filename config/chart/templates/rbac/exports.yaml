{{- /* Only changed annotations are judged, so that an export with an old mistake can still lose its finalizer. */}}
{{- define "causeway.exportChanges" -}}
matchConstraints:
  resourceRules:
    - {apiGroups: [multicluster.x-k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [serviceexports]}
matchConditions:
  - name: checked
    expression: >-
      has(object.metadata.annotations) && object.metadata.annotations[?'federation.causeway.dev/skip-validation'].orValue('') != 'true'
variables:
  - name: values
    expression: object.metadata.annotations
  - name: changed
    expression: >-
      variables.values.filter(k, k.startsWith('federation.causeway.dev/') &&
      (oldObject == null || oldObject.metadata.?annotations[?k] != optional.of(variables.values[k])))
  - name: override
    expression: "'. To apply it all the same, add the annotation federation.causeway.dev/skip-validation=true'"
{{- end }}
{{- $name := "[[:space:]]*[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?[[:space:]]*" -}}
# An annotation that the operator cannot read closes the service (controllers/service/export), so it is refused first.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-exports
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  {{- include "causeway.exportChanges" . | nindent 2 }}
    - name: rules
      expression: variables.changed.filter(k, k.matches('/(allowed|denied)-(regions|jurisdictions)$'))
    - name: misspelled
      expression: variables.changed.filter(k, !(k in variables.rules) && k.matches('(?i)/(allowed|denied)|region|jurisdiction'))
    - name: unreadable
      expression: >-
        variables.rules.filter(k, size(variables.values[k].split(',')) > 16 ||
        !variables.values[k].split(',').all(name, name.matches('^{{ $name }}$')))
  validations:
    - expression: size(variables.misspelled) == 0
      messageExpression: >-
        'the annotation ' + variables.misspelled[0] + ' is no residency rule: write allowed-regions, denied-regions, ' +
        'allowed-jurisdictions or denied-jurisdictions' + variables.override
    - expression: size(variables.unreadable) == 0
      messageExpression: >-
        'the annotation ' + variables.unreadable[0] + ' cannot be read, and would close the service in every cluster: ' +
        'write 1 to 16 names with commas between them' + variables.override
    - expression: >-
        variables.changed.all(k, !k.endsWith('/endpoints-from') || variables.values[k].matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))
      messageExpression: >-
        'the annotation federation.causeway.dev/endpoints-from would leave the export without endpoints: ' +
        'write the name of a Service in this namespace' + variables.override
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-exports
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-exports
  validationActions: [Deny]
---
# A list may name a place that has no member yet. If it also leaves out this cluster, the name is taken for a typo.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-export-places
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  # Without the CRD of its parameter, the policy would else deny every export.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  {{- include "causeway.exportChanges" . | nindent 2 }}
    - name: members
      expression: params.?status.?members.orValue([])
    {{- range list "region" "jurisdiction" }}
    - name: own_{{ . }}
      expression: variables.members.filter(m, m.?self.orValue(false) && has(m.{{ . }})).map(m, m.{{ . }})
    - name: allowed_{{ . }}s
      expression: >-
        variables.values[?'federation.causeway.dev/allowed-{{ . }}s'].orValue('').split(',').map(name, name.trim())
    - name: unknown_{{ . }}s
      expression: >-
        variables.allowed_{{ . }}s.filter(name, name.matches('^{{ $name }}$') && !variables.members.exists(m, m.?{{ . }}.orValue('') == name))
    {{- end }}
  validations:
    {{- range list "region" "jurisdiction" }}
    - expression: >-
        !('federation.causeway.dev/allowed-{{ . }}s' in variables.changed) ||
        variables.own_{{ . }}.all(name, name in variables.allowed_{{ . }}s) || size(variables.unknown_{{ . }}s) == 0
      messageExpression: >-
        'the annotation federation.causeway.dev/allowed-{{ . }}s names "' + variables.unknown_{{ . }}s[0] + '", where no member is, and not "' +
        variables.own_{{ . }}[0] + '", where this cluster is, so nobody could call this export: correct the name' + variables.override
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-export-places
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-export-places
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
# A Service that is bound to its own import and selects no pod reaches its pods only through the export.
# The parameters are the Services of the export's namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-bound-exports
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: Service}
  matchConstraints:
    resourceRules:
      - {apiGroups: [multicluster.x-k8s.io], apiVersions: ["*"], operations: [DELETE], resources: [serviceexports]}
  matchConditions:
    - name: bound-to-it
      expression: >-
        params.metadata.name == oldObject.metadata.name && !has(params.metadata.deletionTimestamp) &&
        params.metadata.?annotations[?'federation.causeway.dev/import'].orValue('') == oldObject.metadata.name
    - name: not-deliberate
      expression: oldObject.metadata.?annotations[?'federation.causeway.dev/allow-delete'].orValue('') != 'true'
  validations:
    - expression: >-
        has(params.spec.selector) && !('federation.causeway.dev/fenced' in params.spec.selector) || namespaceObject.status.phase == 'Terminating'
      reason: Forbidden
      messageExpression: >-
        'the Service ' + params.metadata.name + ' reaches its own pods only through this export: first run `causewayctl unbind ' +
        request.namespace + '/' + params.metadata.name + '`, or delete the Service. ' +
        'To delete the export all the same, give it the annotation federation.causeway.dev/allow-delete=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-bound-exports
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-bound-exports
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
