{{/* Annotations with which Argo CD and Flux leave an object alone when they prune, or delete the application. */}}
{{- define "causeway.noPrune" -}}
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{/*
Annotations of an object that outlasts the release, such as a CA's Certificate. With enableCertificateOwnerRef, cert-manager makes that the owner of the
Secret, so the key would be deleted with it. `causewayctl leave` deletes both.
*/}}
{{- define "causeway.keep" -}}
helm.sh/resource-policy: keep
{{ include "causeway.noPrune" . }}
{{- end }}
