{{/* `helm upgrade --reuse-values` brings the defaults of the old chart. So each newer value may be missing. */}}

{{/* The first part of all names. The longest ending, -dashboard, must fit into 63 characters. */}}
{{- define "postrider.name" -}}
{{ ternary .Release.Name (printf "%s-postrider" .Release.Name) (contains "postrider" .Release.Name) | replace "." "-" | trunc 53 | trimSuffix "-" }}
{{- end }}

{{/* The first part of a Service's name, which must begin with a letter. */}}
{{- define "postrider.serviceName" -}}
{{- if regexMatch "^[0-9]" .Release.Name -}}
{{ printf "postrider-%s" .Release.Name | replace "." "-" | trunc 53 | trimSuffix "-" }}
{{- else -}}
{{ include "postrider.name" . }}
{{- end }}
{{- end }}

{{/* The following four take (list $ COMPONENT). */}}
{{- define "postrider.selector" -}}
app.kubernetes.io/name: postrider
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "postrider.labels" -}}
labels:
  {{- include "postrider.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{- define "postrider.metadata" -}}
name: {{ include "postrider.name" (first .) }}-{{ last . }}
{{ include "postrider.labels" . }}
{{- end }}

{{- define "postrider.serviceMetadata" -}}
name: {{ include "postrider.serviceName" (first .) }}-{{ last . }}
{{ include "postrider.labels" . }}
{{- end }}

{{- define "postrider.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "postrider.name" .) "default" .Values.serviceAccount.create) | quote }}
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

{{/* The sidecars and the other init containers, as items of a list. A sidecar among the usual containers would keep a Job from ending. */}}
{{- define "postrider.initContainers" -}}
{{- if and .Values.sidecars (semverCompare "<1.29.0-0" .Capabilities.KubeVersion.Version) }}{{ fail "sidecars need Kubernetes 1.29" }}{{ end }}
{{- $all := list }}
{{- range .Values.sidecars }}{{ $all = append $all (merge (dict "restartPolicy" "Always") .) }}{{ end }}
{{- with concat $all (.Values.initContainers | default list) }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* The volume with the URLs that one section of the values names, or nothing. It takes (list $ SECTION). */}}
{{- define "postrider.source" -}}
{{- $values := (first .).Values }}
{{- $name := last . }}
{{- $section := get $values $name }}
{{- if gt (len (compact (list $section.existingSecret $section.fleet $section.volume))) 1 }}
{{- fail (printf "set only one of existingSecret, fleet and volume under %s" $name) }}
{{- else if $section.existingSecret -}}
secret: {secretName: {{ quote $section.existingSecret }}}
{{- else if $section.volume }}
{{- toYaml $section.volume }}
{{- else if $section.fleet }}
{{- $names := list -}}
projected:
  sources:
    {{- range $section.fleet }}
    {{- if has .name $names }}{{ fail (printf "%s.fleet has the name %s twice" $name .name) }}{{ end }}
    {{- $names = append $names .name }}
    - secret: {name: {{ quote .secret }}, items: [{key: {{ .key | default $section.key | quote }}, path: {{ quote .name }}}]}
    {{- end }}
{{- if or (not $values.database.home) (and (eq $name "database") (not (has $values.database.home $names))) }}
{{- fail (printf "set database.home to one of the names in %s.fleet" $name) }}
{{- end }}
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
- {name: settings, mountPath: /settings, readOnly: true}
- {name: database, mountPath: /database, readOnly: true}
{{- range $i, $name := .Values.secrets }}
- {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true}
{{- end }}
{{- with .Values.volumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* All volumes except that of the settings. It takes (list $ SECTION). */}}
{{- define "postrider.volumes" -}}
{{- $relays := include "postrider.source" (list (first .) "database") | required "set database.existingSecret to a Secret with the database's URL" -}}
- name: database
  {{- include "postrider.source" . | default $relays | nindent 2 }}
{{- range $i, $name := (first .).Values.secrets }}
- {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}}}
{{- end }}
{{- range (first .).Values.volumes }}
{{- if regexMatch "^(settings|database|login|secret-[0-9]+)$" .name }}{{ fail (printf "rename the volume %s: the chart uses this name" .name) }}{{ end }}
{{ toYaml (list .) }}
{{- end }}
{{- end }}

{{/* The container of the migration, as an item of a list. */}}
{{- define "postrider.migration" -}}
{{- $own := include "postrider.source" (list . "migration") -}}
- name: migration
  {{- include "postrider.container" . | nindent 2 }}
  {{- /* Helm waits five minutes for a hook. Three tries end before that. */}}
  args: [migrate, up, --timeout=1m{{ with .Values.migration.shards }}, --shards={{ . }}{{ end }}]
  env:
    - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    - {name: POSTRIDER_CONFIG, value: /settings/postrider.yaml}
    {{- include "postrider.database" (list . (ternary .Values.database.key .Values.migration.key (empty $own))) | nindent 4 }}
    {{- with .Values.env }}{{ toYaml . | nindent 4 }}{{ end }}
  resources: {{- toYaml .Values.migration.resources | nindent 4 }}
  volumeMounts: {{- include "postrider.mounts" . | nindent 4 }}
{{- end }}

{{/* The annotations of an object that the migration's Job needs. It exists only while the Job runs. */}}
{{- define "postrider.beforeJob" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/hook-weight: "-1"
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
