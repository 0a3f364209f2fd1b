{{- $relay := list . "relay" }}
{{- $init := include "postrider.initContainers" . }}
{{- if and .Values.migration.enabled .Values.migration.inRelay }}
{{- if .Values.database.home }}{{ fail "remove migration.inRelay: in a fleet, one unavailable database would keep all relays from starting" }}{{ end }}
{{- if include "postrider.source" (list . "migration") }}{{ fail "remove migration.inRelay: the owner's URL does not belong in a relay's pod" }}{{ end }}
{{- $init = printf "%s\n%s" $init (include "postrider.migration" .) | trim }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "postrider.metadata" $relay | nindent 2 }}
spec:
  replicas: {{ .Values.relay.replicas }}
  minReadySeconds: {{ dig "minReadySeconds" 30 .Values.relay }}
  selector:
    matchLabels: {{- include "postrider.selector" $relay | nindent 6 }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata: {{- include "postrider.podMetadata" $relay | nindent 6 }}
    spec:
      {{- include "postrider.pod" . | nindent 6 }}
      serviceAccountName: {{ include "postrider.serviceAccount" . }}
      terminationGracePeriodSeconds: {{ .Values.relay.terminationGracePeriodSeconds }}
      # Unlike an anti-affinity, this needs no spare node for a rollout.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "postrider.selector" $relay | nindent 14 }}
      {{- with $init }}
      initContainers: {{- nindent 8 . }}
      {{- end }}
      containers:
        - name: relay
          {{- include "postrider.container" . | nindent 10 }}
          args: [relay]
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POSTRIDER_HTTP, value: "[{{ .Values.relay.host | default "0.0.0.0" }}]:{{ .Values.relay.port }}"}
            - {name: POSTRIDER_CONFIG, value: /settings/postrider.yaml}
            - {name: POSTRIDER_DASHBOARD_IN_RELAY, value: "false"}
            {{- include "postrider.database" (list . .Values.database.key) | nindent 12 }}
            {{- with .Values.database.home }}
            - {name: POSTRIDER_HOME_DATABASE, value: {{ quote . }}}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: metrics, containerPort: {{ .Values.relay.port }}}
          startupProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 2, failureThreshold: 30}
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 10, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {{- toYaml .Values.relay.resources | nindent 12 }}
          volumeMounts: {{- include "postrider.mounts" . | nindent 12 }}
      volumes:
        - {name: settings, configMap: {name: {{ include "postrider.name" . }}-settings}}
        {{- include "postrider.volumes" (list . "database") | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "postrider.metadata" $relay | nindent 2 }}
spec:
  maxUnavailable: 1
  # While a broker is away, no relay is ready. That must not hold up the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "postrider.selector" $relay | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "postrider.serviceMetadata" $relay | nindent 2 }}
spec:
  clusterIP: None
  # The metrics matter most while a relay is not ready.
  publishNotReadyAddresses: true
  selector: {{- include "postrider.selector" $relay | nindent 4 }}
  ports:
    - {name: metrics, port: {{ .Values.relay.port }}, targetPort: metrics}
