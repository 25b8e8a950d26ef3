# A misspelled name in a list of denied places would deny nothing. Only names that a write adds are judged.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-denied-places
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  # Without the CRD of its parameter, the policy would else deny every write.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    resourceRules:
      - {apiGroups: [multicluster.x-k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [serviceexports]}
      - {apiGroups: [federation.causeway.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [routingpolicies, meshfederations]}
  matchConditions:
    - name: checked
      expression: object.metadata.?annotations[?'federation.causeway.dev/skip-validation'].orValue('') != 'true'
  variables:
    - name: members
      expression: params.?status.?members.orValue([])
    {{- range list "region" "jurisdiction" }}
    # The names that the object has after the write, and before it.
    - name: denied_{{ . }}s
      expression: >-
        [dyn(object), dyn(oldObject)].map(o, o == null ? [] : o.kind == 'RoutingPolicy' ? o.?spec.?residency.?denied{{ title . }}s.orValue([]) :
        o.kind == 'MeshFederation' ? o.?spec.?defaults.?residency.?denied{{ title . }}s.orValue([]) :
        o.metadata.?annotations[?'federation.causeway.dev/denied-{{ . }}s'].orValue('').split(',').map(name, name.trim()))
    - name: known_{{ . }}s
      expression: variables.members.filter(m, has(m.{{ . }})).map(m, m.{{ . }})
    - name: unknown_{{ . }}s
      expression: >-
        variables.denied_{{ . }}s[0].filter(name, name != '' && !(name in variables.denied_{{ . }}s[1]) && !(name in variables.known_{{ . }}s))
    # The known names by how many letters only they, or only the first unknown name, have. Another first letter counts as one.
    - name: similar_{{ . }}s
      expression: >-
        [0, 1, 2].map(distance, variables.known_{{ . }}s.filter(name, distance ==
        (variables.unknown_{{ . }}s[0].lowerAscii().startsWith(name.lowerAscii().charAt(0)) ? 0 : 1) +
        size(name.lowerAscii().split('').filter(c, !variables.unknown_{{ . }}s[0].lowerAscii().contains(c))) +
        size(variables.unknown_{{ . }}s[0].lowerAscii().split('').filter(c, !name.lowerAscii().contains(c))))).filter(names, size(names) > 0)
    {{- end }}
  validations:
    {{- range list "region" "jurisdiction" }}
    - expression: size(variables.members) == 0 || size(variables.unknown_{{ . }}s) == 0
      messageExpression: >-
        'no member is in the denied {{ . }} "' + variables.unknown_{{ . }}s[0] + '", so the rule would deny nothing: ' +
        (size(variables.similar_{{ . }}s) > 0 ? 'did you mean "' + variables.similar_{{ . }}s[0][0] + '"?' : 'correct the name.') +
        ' For a {{ . }} that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-denied-places
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-denied-places
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
