# Made from the Helm chart with values.yaml. docs/operate/deploy.md says what to change.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: postrider-relay
  labels:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: relay
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: postrider
      app.kubernetes.io/instance: "postrider"
      app.kubernetes.io/component: relay
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: metrics}]
      from:
        - namespaceSelector: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: postrider-relay
  labels:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: relay
spec:
  maxUnavailable: 1
  # While a broker is away, no relay is ready. That must not hold up the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: postrider
      app.kubernetes.io/instance: "postrider"
      app.kubernetes.io/component: relay
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "postrider"
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: postrider-settings
  labels:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: settings
data:
  postrider.yaml: |
    log_format: json
    routes:
    - name: orders
      to: kafka://kafka.example:9092/orders
      topics:
      - orders
---
apiVersion: v1
kind: Service
metadata:
  name: postrider-relay
  labels:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: relay
spec:
  clusterIP: None
  # The metrics matter most while a relay is not ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: relay
  ports:
    - {name: metrics, port: 8080, targetPort: metrics}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: postrider-relay
  labels:
    app.kubernetes.io/name: postrider
    app.kubernetes.io/instance: "postrider"
    app.kubernetes.io/component: relay
spec:
  replicas: 2
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: postrider
      app.kubernetes.io/instance: "postrider"
      app.kubernetes.io/component: relay
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: postrider
        app.kubernetes.io/instance: "postrider"
        app.kubernetes.io/component: relay
      annotations:
        checksum/settings: "97e602c332b1fd14263becd43ae4613385670d2c6ece813f592e580cf1f8a31c"
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: "postrider"
      terminationGracePeriodSeconds: 45
      # Unlike an anti-affinity, this needs no spare node for a rollout.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: postrider
              app.kubernetes.io/instance: "postrider"
              app.kubernetes.io/component: relay
      initContainers:
        - name: migration
          image: "registry.example/postrider:v0.9.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: [migrate, up, --timeout=1m]
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POSTRIDER_CONFIG, value: /settings/postrider.yaml}
            - {name: POSTRIDER_DATABASE_FILE, value: "/database/url"}
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          volumeMounts:
            - {name: settings, mountPath: /settings, readOnly: true}
            - {name: database, mountPath: /database, readOnly: true}
      containers:
        - name: relay
          image: "registry.example/postrider:v0.9.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: [relay]
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POSTRIDER_HTTP, value: "[0.0.0.0]:8080"}
            - {name: POSTRIDER_CONFIG, value: /settings/postrider.yaml}
            - {name: POSTRIDER_DASHBOARD_IN_RELAY, value: "false"}
            - {name: POSTRIDER_DATABASE_FILE, value: "/database/url"}
          ports:
            - {name: metrics, containerPort: 8080}
          startupProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 2, failureThreshold: 30}
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 10, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 100m
              memory: 96Mi
          volumeMounts:
            - {name: settings, mountPath: /settings, readOnly: true}
            - {name: database, mountPath: /database, readOnly: true}
      volumes:
        - {name: settings, configMap: {name: postrider-settings}}
        - name: database
          secret: {secretName: "postrider-database"}
