{{- if .Values.dashboard.enabled }}
{{- $dashboard := list . "dashboard" }}
{{- $d := .Values.dashboard }}
{{- if not (or $d.tokenSecret (dig "dashboard" "user_header" "" .Values.settings)) }}
{{- fail "set dashboard.tokenSecret or settings.dashboard.user_header: the dashboard needs a login" }}
{{- end }}
{{- $key := ternary (.Values.database.home | default .Values.database.key) $d.key (empty (include "postrider.source" $dashboard)) -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "postrider.metadata" $dashboard | nindent 2 }}
spec:
  # An action and its progress live in one process.
  replicas: 1
  selector:
    matchLabels: {{- include "postrider.selector" $dashboard | nindent 6 }}
  template:
    metadata: {{- include "postrider.podMetadata" $dashboard | nindent 6 }}
    spec:
      {{- include "postrider.pod" . | nindent 6 }}
      serviceAccountName: {{ include "postrider.serviceAccount" . }}
      {{- with include "postrider.initContainers" . }}
      initContainers: {{- nindent 8 . }}
      {{- end }}
      containers:
        - name: dashboard
          {{- include "postrider.container" . | nindent 10 }}
          args: [dashboard]
          env:
            - {name: POSTRIDER_DASHBOARD_HTTP, value: "[{{ $d.host }}]:{{ $d.port }}"}
            - {name: POSTRIDER_CONFIG, value: /settings/postrider.yaml}
            {{- if and .Values.database.home (or $d.allDatabases $d.fleet) }}
            - {name: POSTRIDER_DATABASES_FOLDER, value: /database}
            {{- else }}
            - {name: POSTRIDER_DATABASE_FILE, value: {{ printf "/database/%s" $key | quote }}}
            {{- end }}
            {{- if $d.tokenSecret }}
            - {name: POSTRIDER_DASHBOARD_TOKEN_FILE, value: /login/token}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: http, containerPort: {{ $d.port }}}
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 5}
          resources: {{- toYaml $d.resources | nindent 12 }}
          volumeMounts:
            {{- if $d.tokenSecret }}
            - {name: login, mountPath: /login, readOnly: true}
            {{- end }}
            {{- include "postrider.mounts" . | nindent 12 }}
      volumes:
        - {name: settings, configMap: {name: {{ include "postrider.name" . }}-settings}}
        {{- with $d.tokenSecret }}
        - {name: login, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- include "postrider.volumes" $dashboard | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "postrider.serviceMetadata" $dashboard | nindent 2 }}
spec:
  selector: {{- include "postrider.selector" $dashboard | nindent 4 }}
  ports:
    - {name: http, port: {{ $d.port }}, targetPort: http}
{{- end }}
