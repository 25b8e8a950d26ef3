# Refuses names in a policy that are probably typing errors. Only names that a write adds are judged, and a region or
# cluster that resembles no member is admitted, because it may be about to join.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-policy-typos
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  # Without the CRD of its parameter, the policy would else deny every write.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    resourceRules:
      - {apiGroups: [federation.causeway.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [routingpolicies, meshfederations]}
  matchConditions:
    - name: checked
      expression: object.metadata.?annotations[?'federation.causeway.dev/skip-validation'].orValue('') != 'true'
  variables:
    - name: members
      expression: params.?status.?members.orValue([]) + params.?spec.?members.orValue([]) + dyn(object).?spec.?members.orValue([])
    # This and the following lists have two items: what the object has after the write, and before it.
    - name: rules
      expression: >-
        [dyn(object), dyn(oldObject)].map(o, o == null ? dyn({}) : o.kind == 'RoutingPolicy' ? o.spec : o.?spec.?defaults.orValue({}))
    - name: orders
      expression: >-
        variables.rules.map(r, [r] + r.?callers.orValue([]) + r.?callers.orValue([]).map(c, c.from) + r.?rollout.?waves.orValue([]))
    {{- range list "region" "cluster" }}
    - name: {{ . }}s
      expression: >-
        variables.orders.map(orders, orders.map(o, (o.?{{ . }}s.orValue([]) + o.?{{ . }}Weights.orValue([]).map(w, w.{{ . }}) +
        {{ eq . "region" | ternary "o.?residency.?allowedRegions.orValue([])" "[o.?active.?cluster.orValue('')]" }}).map(name, string(name)).join(',')).join(',').split(','))
    {{- end }}
    - name: jurisdictions
      expression: variables.rules.map(r, r.?residency.?allowedJurisdictions.orValue([]))
    {{- range $kind, $field := dict "region" "region" "cluster" "name" "jurisdiction" "jurisdiction" }}
    - name: known_{{ $kind }}s
      expression: variables.members.filter(m, has(m.{{ $field }})).map(m, m.{{ $field }})
    # Each new unknown name, followed by the known ones that differ from it in case, or in one letter that is added, missing or misplaced.
    {{- if eq $kind "jurisdiction" }}
    # Country codes are that close to each other, so only case counts if either name has up to three letters.
    {{- end }}
    - name: mistyped_{{ $kind }}s
      expression: >-
        variables.{{ $kind }}s[0].filter(name, name != '' && !(name in variables.{{ $kind }}s[1]) && !(name in variables.known_{{ $kind }}s)).map(name,
        [name] + variables.known_{{ $kind }}s.filter(known, size(known) - size(name) in [-1, 0, 1] &&
        {{- if eq $kind "jurisdiction" }} (size(name) > 3 && size(known) > 3 || name.lowerAscii() == known.lowerAscii()) &&{{ end }} (name + known).lowerAscii().split('').exists(c,
        !'0123456789'.contains(c) && name.lowerAscii().replace(c, '') == known.lowerAscii().replace(c, '')))).filter(names, size(names) > 1)
    {{- end }}
    - name: resets
      expression: >-
        [dyn(object), dyn(oldObject)].map(o, o == null || o.kind != 'RoutingPolicy' ? [] : o.spec.?reset.orValue([]) +
        o.metadata.?annotations[?'federation.causeway.dev/reset'].orValue('').findAll('[^,[:space:]]+'))
    - name: settings
      expression: >-
        ['order', 'near', 'failback', 'onPartition', 'maxRecordAge', 'maxAddedLatency', 'spill.threshold', 'spill.floor', 'spill.ramp', 'spill.dwell',
        'mode', 'degraded', 'objectives.availability', 'objectives.latencyP99', 'priority', 'silenceTimeout', 'failureCodes', 'connectionDrain',
        'http.timeout', 'http.perTryTimeout', 'http.retries', 'http.reads', 'http.session']
    - name: unknown_settings
      expression: variables.resets[0].filter(name, !(name in variables.resets[1]) && !(name in variables.settings))
  validations:
    {{- range list "region" "cluster" "jurisdiction" }}
    - expression: size(variables.mistyped_{{ . }}s) == 0
      messageExpression: >-
        'the federation has no {{ . }} "' + variables.mistyped_{{ . }}s[0][0] + '": did you mean "' + variables.mistyped_{{ . }}s[0][1] + '"?' +
        ' For a {{ . }} that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    {{- end }}
    - expression: size(variables.unknown_settings) == 0
      messageExpression: >-
        'reset names "' + variables.unknown_settings[0] + '", which is no setting: use one of ' + variables.settings.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-policy-typos
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-policy-typos
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
