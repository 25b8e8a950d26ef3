# Rendered from config/chart by `make generate`: edit there.
# Refuses names in a policy that are probably typing errors. Only names that a write adds are judged, and a region or
# cluster that resembles no member is admitted, because it may be about to join.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-policy-typos
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
    - name: regions
      expression: >-
        variables.orders.map(orders, orders.map(o, (o.?regions.orValue([]) + o.?regionWeights.orValue([]).map(w, w.region) +
        o.?residency.?allowedRegions.orValue([])).map(name, string(name)).join(',')).join(',').split(','))
    - name: clusters
      expression: >-
        variables.orders.map(orders, orders.map(o, (o.?clusters.orValue([]) + o.?clusterWeights.orValue([]).map(w, w.cluster) +
        [o.?active.?cluster.orValue('')]).map(name, string(name)).join(',')).join(',').split(','))
    - name: jurisdictions
      expression: variables.rules.map(r, r.?residency.?allowedJurisdictions.orValue([]))
    - name: known_clusters
      expression: variables.members.filter(m, has(m.name)).map(m, m.name)
    # Each new unknown name, followed by the known ones that differ from it in case, or in one letter that is added, missing or misplaced.
    - name: mistyped_clusters
      expression: >-
        variables.clusters[0].filter(name, name != '' && !(name in variables.clusters[1]) && !(name in variables.known_clusters)).map(name,
        [name] + variables.known_clusters.filter(known, size(known) - size(name) in [-1, 0, 1] && (name + known).lowerAscii().split('').exists(c,
        !'0123456789'.contains(c) && name.lowerAscii().replace(c, '') == known.lowerAscii().replace(c, '')))).filter(names, size(names) > 1)
    - name: known_jurisdictions
      expression: variables.members.filter(m, has(m.jurisdiction)).map(m, m.jurisdiction)
    # Each new unknown name, followed by the known ones that differ from it in case, or in one letter that is added, missing or misplaced.
    # Country codes are that close to each other, so only case counts if either name has up to three letters.
    - name: mistyped_jurisdictions
      expression: >-
        variables.jurisdictions[0].filter(name, name != '' && !(name in variables.jurisdictions[1]) && !(name in variables.known_jurisdictions)).map(name,
        [name] + variables.known_jurisdictions.filter(known, size(known) - size(name) in [-1, 0, 1] && (size(name) > 3 && size(known) > 3 || name.lowerAscii() == known.lowerAscii()) && (name + known).lowerAscii().split('').exists(c,
        !'0123456789'.contains(c) && name.lowerAscii().replace(c, '') == known.lowerAscii().replace(c, '')))).filter(names, size(names) > 1)
    - name: known_regions
      expression: variables.members.filter(m, has(m.region)).map(m, m.region)
    # Each new unknown name, followed by the known ones that differ from it in case, or in one letter that is added, missing or misplaced.
    - name: mistyped_regions
      expression: >-
        variables.regions[0].filter(name, name != '' && !(name in variables.regions[1]) && !(name in variables.known_regions)).map(name,
        [name] + variables.known_regions.filter(known, size(known) - size(name) in [-1, 0, 1] && (name + known).lowerAscii().split('').exists(c,
        !'0123456789'.contains(c) && name.lowerAscii().replace(c, '') == known.lowerAscii().replace(c, '')))).filter(names, size(names) > 1)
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
    - expression: size(variables.mistyped_regions) == 0
      messageExpression: >-
        'the federation has no region "' + variables.mistyped_regions[0][0] + '": did you mean "' + variables.mistyped_regions[0][1] + '"?' +
        ' For a region that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    - expression: size(variables.mistyped_clusters) == 0
      messageExpression: >-
        'the federation has no cluster "' + variables.mistyped_clusters[0][0] + '": did you mean "' + variables.mistyped_clusters[0][1] + '"?' +
        ' For a cluster that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    - expression: size(variables.mistyped_jurisdictions) == 0
      messageExpression: >-
        'the federation has no jurisdiction "' + variables.mistyped_jurisdictions[0][0] + '": did you mean "' + variables.mistyped_jurisdictions[0][1] + '"?' +
        ' For a jurisdiction that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    - expression: size(variables.unknown_settings) == 0
      messageExpression: >-
        'reset names "' + variables.unknown_settings[0] + '", which is no setting: use one of ' + variables.settings.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-policy-typos
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-policy-typos
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
