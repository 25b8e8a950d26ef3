{{- $keys := .Files.Get "files/annotations.yaml" | fromYaml }}
{{- $names := list }}
{{- range $keys.resources }}{{ $names = concat $names .annotations .labels }}{{ end }}
{{- $pattern := join "|" $keys.patterns | replace "NAMES" (join "|" $names) -}}
# Warns of a new or changed annotation or label that looks like Causeway's, and has no effect. It refuses nothing.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-annotations
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      {{- range $keys.resources }}
      - {apiGroups: [{{ quote .group }}], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [{{ .resource }}]}
      {{- end }}
  variables:
    - name: anywhere
      expression: >-
        {{ toJson $keys.anywhere }}
    {{- range $field := list "annotations" "labels" }}
    {{- $known := dict }}
    {{- range $keys.resources }}{{ $_ := set $known .resource (get . $field | join ", ") }}{{ end }}
    - name: known_{{ $field }}
      expression: >-
        {{ toJson $known }}[request.resource.resource]
    - name: missed_{{ $field }}
      expression: >-
        object.metadata.?{{ $field }}.orValue({}).filter(k,
        (oldObject == null || oldObject.metadata.?{{ $field }}[?k] != object.metadata.?{{ $field }}[?k]) &&
        k.matches('(?i){{ $pattern }}') &&
        !(variables.known_{{ $field }}.split(', ') + variables.anywhere).exists(name, k == 'federation.causeway.dev/' + name))
    {{- end }}
  validations:
    {{- range list "annotations" "labels" }}
    - expression: size(variables.missed_{{ . }}) == 0
      messageExpression: >-
        'these {{ . }} have no effect: ' + variables.missed_{{ . }}.map(k, string(k)).join(', ') + '. On ' + request.resource.resource + ', Causeway reads ' +
        (variables.known_{{ . }} == '' ? 'none' : 'federation.causeway.dev/ followed by: ' + variables.known_{{ . }}) +
        '. See docs/reference/crds.md#annotations-and-labels'
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-annotations
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-annotations
  validationActions: [Warn]
