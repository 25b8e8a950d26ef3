{{/* The proxy of operators and gateways. `helm upgrade --reuse-values` from a chart without the key has no .Values.proxy. */}}
{{- define "causeway.proxyEnv" -}}
{{- with (.Values.proxy).url -}}
- name: CAUSEWAY_PROXY
  value: {{ . | quote }}
{{- with $.Values.proxy.noProxy }}
- name: CAUSEWAY_NO_PROXY
  value: {{ join "," . | quote }}
{{- end }}
{{- if $.Values.proxy.credentialsSecretName }}
- name: CAUSEWAY_PROXY_CREDENTIALS
  value: /var/run/causeway/proxy
{{- end }}
{{- end }}
{{- end }}

{{- define "causeway.proxyMount" -}}
{{- if (.Values.proxy).credentialsSecretName -}}
- name: proxy
  mountPath: /var/run/causeway/proxy
  readOnly: true
{{- end }}
{{- end }}

{{/* Optional: without the Secret the pods run, and their status names the proxy's refusal. */}}
{{- define "causeway.proxyVolume" -}}
{{- with (.Values.proxy).credentialsSecretName -}}
- name: proxy
  secret:
    secretName: {{ . | quote }}
    optional: true
    defaultMode: 0440
{{- end }}
{{- end }}

{{- define "causeway.faults.proxy" -}}
{{- with .Values.proxy }}
{{- if contains "@" (.url | default "") }}
proxy.url has credentials in it: put them into a Secret with the keys username and password, and name it in proxy.credentialsSecretName
{{- else if and .url (or (not (regexMatch "^http://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$" .url)) (include "causeway.badPort" .url)) }}
proxy.url is {{ .url | quote }}: write http://host:port, an IPv6 address in brackets
{{- else if and (not .url) (or .credentialsSecretName .noProxy) }}
proxy.credentialsSecretName or proxy.noProxy is set and proxy.url is empty: set the URL, or remove them
{{- end }}
{{- end }}
{{- end }}
