{{- if .Values.migration.enabled }}
{{- $migration := list . "migration" }}
{{- $own := .Values.migration.existingSecret -}}
# This hook runs before the chart's other objects exist. So it uses none of them.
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
    metadata: {{- include "postrider.podMetadata" $migration | nindent 6 }}
    spec:
      {{- include "postrider.pod" . | nindent 6 }}
      {{- if not .Values.serviceAccount.create }}
      serviceAccountName: {{ include "postrider.serviceAccount" . }}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: migration
          {{- include "postrider.container" . | nindent 10 }}
          # Helm waits five minutes for a hook. Three tries end before that.
          args: [migrate, up, --timeout=1m{{ with .Values.migration.shards }}, --shards={{ . }}{{ end }}]
          env:
            {{- include "postrider.database" (list . (ternary .Values.database.key .Values.migration.key (empty $own))) | nindent 12 }}
            {{- range $key, $value := pick .Values.settings "schema" "log_format" }}
            - {name: POSTRIDER_{{ upper $key }}, value: {{ quote $value }}}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          resources: {{- toYaml .Values.migration.resources | nindent 12 }}
          volumeMounts: {{- include "postrider.mounts" . | nindent 12 }}
      volumes: {{- include "postrider.volumes" (list . $own) | nindent 8 }}
{{- end }}
