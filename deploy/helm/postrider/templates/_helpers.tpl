{{/* The first part of all names. The longest ending, -dashboard, must fit into 63 characters. */}}
{{- define "postrider.name" -}}
{{ ternary .Release.Name (printf "%s-postrider" .Release.Name) (contains "postrider" .Release.Name) | replace "." "-" | trunc 53 | trimSuffix "-" }}
{{- end }}

{{/* The following two take (list $ COMPONENT). */}}
{{- define "postrider.selector" -}}
app.kubernetes.io/name: postrider
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "postrider.metadata" -}}
name: {{ include "postrider.name" (first .) }}-{{ last . }}
labels:
  {{- include "postrider.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{- define "postrider.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "postrider.name" .) "default" .Values.serviceAccount.create) | quote }}
{{- end }}

{{- define "postrider.databaseSecret" -}}
{{ required "set database.existingSecret to a Secret with the database's URL" .Values.database.existingSecret }}
{{- end }}

{{/* The metadata of a pod. It takes (list $ COMPONENT). New settings restart the pods. */}}
{{- define "postrider.podMetadata" -}}
{{- $values := (first .).Values -}}
labels:
  {{- include "postrider.selector" . | nindent 2 }}
  {{- with $values.podLabels }}{{ toYaml . | nindent 2 }}{{ end }}
annotations:
  checksum/settings: {{ toJson $values.settings | sha256sum | quote }}
  {{- with $values.podAnnotations }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* What all pods share. Service links are off, because they would be variables that begin with POSTRIDER_. */}}
{{- define "postrider.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers share. */}}
{{- define "postrider.container" -}}
image: {{ printf "%s:%s" (required "set image.repository to your image of Postrider" .Values.image.repository) (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The variable that names the database. It takes (list $ KEY). */}}
{{- define "postrider.database" -}}
{{- if (first .).Values.database.home -}}
- {name: POSTRIDER_DATABASES_FOLDER, value: /database}
{{- else -}}
- {name: POSTRIDER_DATABASE_FILE, value: {{ printf "/database/%s" (last .) | quote }}}
{{- end }}
{{- end }}

{{/* Secrets are whole folders. With subPath, Kubernetes would not update a changed password. */}}
{{- define "postrider.mounts" -}}
- {name: database, mountPath: /database, readOnly: true}
{{- range $i, $name := .Values.secrets }}
- {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true}
{{- end }}
{{- end }}

{{/* It takes (list $ SECRET_OF_THE_DATABASE). */}}
{{- define "postrider.volumes" -}}
- {name: database, secret: {secretName: {{ last . | default (include "postrider.databaseSecret" (first .)) | quote }}}}
{{- range $i, $name := (first .).Values.secrets }}
- {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}}}
{{- end }}
{{- end }}
