{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $components := list (dict "name" "relay" "port" "metrics" "from" $policy.metricsFrom) }}
{{- if .Values.dashboard.enabled }}
{{- $components = append $components (dict "name" "dashboard" "port" "http" "from" $policy.dashboardFrom) }}
{{- end }}
{{- if and $policy.egress .Values.migration.enabled (not .Values.migration.inRelay) }}
{{- $components = append $components (dict "name" "migration") }}
{{- end }}
{{- range $components }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "postrider.metadata" (list $ .name) | nindent 2 }}
  {{- if eq .name "migration" }}
  annotations: {{- include "postrider.beforeJob" $ | nindent 4 }}
  {{- end }}
spec:
  podSelector:
    matchLabels: {{- include "postrider.selector" (list $ .name) | nindent 6 }}
  policyTypes: [Ingress{{ if $policy.egress }}, Egress{{ end }}]
  {{- /* A rule without peers would let everybody in. */}}
  {{- if .from }}
  ingress:
    - ports: [{port: {{ .port }}}]
      from: {{- toYaml .from | nindent 8 }}
  {{- end }}
  {{- with $policy.egress }}
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
