{{- $name := .Release.Name }}
{{- if lt (int .Values.replicas) 3 }}{{ fail "replicas must be at least 3" }}{{ end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}  # clients: postgresql://postgres@{{ $name }}:5432/postgres, whichever node answers
  labels: {app.kubernetes.io/name: {{ $name | quote }}}
spec:
  selector: {app.kubernetes.io/name: {{ $name | quote }}}
  ports:
    - {name: sql, port: 5432, targetPort: sql}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes  # the nodes by name: {{ $name }}-0.{{ $name }}-nodes
  labels: {app.kubernetes.io/name: {{ $name | quote }}}
  annotations:  # the scrape job also needs the CA and a server name: see the guide
    prometheus.io/scrape: "true"
    prometheus.io/port: "15632"
    prometheus.io/scheme: https
spec:
  clusterIP: None
  # They have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name | quote }}}
  ports:
    - {name: rpc, port: 15532, targetPort: rpc}
    - {name: http, port: 15632, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name | quote }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name | quote }}}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  minReadySeconds: 5
  # All at once: the first is ready when a majority is there. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name | quote }}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name | quote }}}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- range $key, $value := pick .Values "imagePullSecrets" "serviceAccountName" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name | quote }}}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: {{ $name | quote }}}
      containers:
        - name: orrery
          image: {{ .Values.image }}
          imagePullPolicy: IfNotPresent
          ports:
            - {name: sql, containerPort: 5432}
            - {name: rpc, containerPort: 15532}
            - {name: http, containerPort: 15632}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: ORRERY_ADVERTISE_ADDR, value: $(POD_NAME).{{ $name }}-nodes}
            - name: POD_ZONE  # empty unless the cluster copies its machines' topology labels to pods
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: POD_HOST
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: ORRERY_LOCALITY, value: "zone=$(POD_ZONE),host=$(POD_HOST)"}
            - {name: ORRERY_CLUSTER, value: {{ $name | quote }}}
            - name: ORRERY_JOIN  # the first three, also when there are more
              value: {{ $name }}-0.{{ $name }}-nodes:15532,{{ $name }}-1.{{ $name }}-nodes:15532,{{ $name }}-2.{{ $name }}-nodes:15532
            - {name: ORRERY_CERTS, value: /secrets}
            - {name: ORRERY_REQUIRE_LOGIN, value: "true"}
            - {name: POSTGRES_PASSWORD_FILE, value: /secrets/password}
            - name: POD_IP  # the node listens on IPv6 if the pod has such an address
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: ORRERY_CPUS  # rounded up
              valueFrom: {resourceFieldRef: {resource: requests.cpu}}
            - {name: ORRERY_DRAIN_WAIT, value: {{ sub .Values.terminationGracePeriodSeconds 15 | max 0 | quote }}}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          resources:
            # The node sizes itself by the limit, and pods that use more than their request are evicted first.
            requests: {cpu: {{ .Values.cpu | quote }}, memory: {{ .Values.memory }}}
            limits: {memory: {{ .Values.memory }}}
          # HTTP starts when the store is open. Encrypting a large store can take hours.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 10800
          # The process works.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It serves SQL, and its replicas have caught up since it started.
          readinessProbe:
            httpGet: {path: /readyz/replicas, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/orrery}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: secrets
          secret:
            secretName: {{ .Values.secretName | default $name }}
            defaultMode: 0440
  # Claims are retained, so that scaling down by mistake loses no data. Delete the claim of a decommissioned node.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage }}
