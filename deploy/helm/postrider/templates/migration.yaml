{{- if and .Values.migration.enabled (not .Values.migration.inRelay) }}
{{- $migration := list . "migration" }}
{{- $account := .Values.migration.serviceAccount | default dict }}
{{- $accountName := $account.name }}
{{- if $account.create }}
{{- $accountName = $accountName | default (printf "%s-migration" (include "postrider.name" .)) }}
{{- if eq (quote $accountName) (include "postrider.serviceAccount" .) }}{{ fail "migration.serviceAccount.name is the relays' account: Helm would delete it after the Job" }}{{ end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $accountName }}
  annotations:
    {{- include "postrider.beforeJob" . | nindent 4 }}
    {{- with $account.annotations | default .Values.serviceAccount.annotations }}{{ toYaml . | nindent 4 }}{{ end }}
automountServiceAccountToken: false
{{- else if $account.annotations }}
{{- fail "set migration.serviceAccount.create: the chart annotates only an account that it creates" }}
{{- end }}
{{- /* Routes can be too large for an annotation. The relays' direct URL would win over the owner's URL. */}}
{{- $settings := omit .Values.settings "routes" "dashboard" }}
{{- if include "postrider.source" $migration }}{{ $settings = omit $settings "direct_database" "direct_database_file" }}{{ end }}
---
# This hook runs before the chart's ConfigMap exists or is updated. So its pod carries the settings.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "postrider.metadata" $migration | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      {{- include "postrider.podMetadata" $migration | nindent 6 }}
        postrider/settings: | {{- toYaml $settings | nindent 10 }}
    spec:
      {{- include "postrider.pod" . | nindent 6 }}
      {{- if $accountName }}
      serviceAccountName: {{ quote $accountName }}
      {{- else if not .Values.serviceAccount.create }}
      serviceAccountName: {{ include "postrider.serviceAccount" . }}
      {{- end }}
      restartPolicy: Never
      {{- with include "postrider.initContainers" . }}
      initContainers: {{- nindent 8 . }}
      {{- end }}
      containers: {{- include "postrider.migration" . | nindent 8 }}
      volumes:
        - name: settings
          downwardAPI:
            items: [{path: postrider.yaml, fieldRef: {fieldPath: "metadata.annotations['postrider/settings']"}}]
        {{- include "postrider.volumes" $migration | nindent 8 }}
{{- end }}
