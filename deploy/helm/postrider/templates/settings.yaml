{{- $settings := .Values.settings }}
{{- if not $settings.routes }}{{ fail "set settings.routes: a relay needs at least one route" }}{{ end }}
{{- range list "database" "database_file" "databases" "databases_folder" "home_database" }}
{{- if hasKey $settings . }}{{ fail (printf "remove settings.%s: use database.existingSecret and database.home" .) }}{{ end }}
{{- end }}
{{- if hasKey $settings "http" }}{{ fail "remove settings.http: use relay.port" }}{{ end }}
{{- if regexMatch `://[^/@\s"]*:[^$\s"][^\s"]*@|password=[^$]` (toJson $settings) }}
{{- fail "a URL in settings has a password: list a Secret in secrets, and write password_file=/secrets/SECRET/KEY" }}
{{- end }}
{{- $mounted := .Values.secrets }}
{{- range .Values.volumeMounts }}
{{- if hasPrefix "/secrets/" .mountPath }}{{ $mounted = append $mounted (index (splitList "/" .mountPath) 2) }}{{ end }}
{{- end }}
{{- range regexFindAll `[="]/secrets/[^/"]+` (toJson $settings) -1 }}
{{- if not (has (base .) $mounted) }}{{ fail (printf "settings use a file of the Secret %s: add it to secrets" (base .)) }}{{ end }}
{{- end }}
{{- range list "token" "viewer_token" }}
{{- if regexMatch "^[^$]" (dig "dashboard" . "" $settings | toString) }}{{ fail (printf "remove settings.dashboard.%s: give the token in a Secret" .) }}{{ end }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "postrider.metadata" (list . "settings") | nindent 2 }}
data:
  postrider.yaml: | {{- toYaml $settings | nindent 4 }}
