---
# Source: orrery/templates/orrery.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orrery
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: "orrery"}
---
# Source: orrery/templates/orrery.yaml
apiVersion: v1
kind: Service
metadata:
  name: orrery  # clients: postgresql://postgres@orrery:5432/postgres, whichever node answers
  labels: {app.kubernetes.io/name: "orrery"}
spec:
  selector: {app.kubernetes.io/name: "orrery"}
  ports:
    - {name: sql, port: 5432, targetPort: sql}
---
# Source: orrery/templates/orrery.yaml
apiVersion: v1
kind: Service
metadata:
  name: orrery-nodes  # the nodes by name: orrery-0.orrery-nodes
  labels: {app.kubernetes.io/name: "orrery"}
  annotations:  # the scrape job also needs the CA and a server name: see the guide
    prometheus.io/scrape: "true"
    prometheus.io/port: "15632"
    prometheus.io/scheme: https
spec:
  clusterIP: None
  # They have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: "orrery"}
  ports:
    - {name: rpc, port: 15532, targetPort: rpc}
    - {name: http, port: 15632, targetPort: http}
---
# Source: orrery/templates/orrery.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orrery
  labels: {app.kubernetes.io/name: "orrery"}
spec:
  serviceName: orrery-nodes
  replicas: 3
  minReadySeconds: 5
  # All at once: the first is ready when a majority is there. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: "orrery"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: "orrery"}
    spec:
      terminationGracePeriodSeconds: 60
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
            matchLabels: {app.kubernetes.io/name: "orrery"}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: "orrery"}
      containers:
        - name: orrery
          image: orrerydb:latest
          imagePullPolicy: IfNotPresent
          ports:
            - {name: sql, containerPort: 5432}
            - {name: rpc, containerPort: 15532}
            - {name: http, containerPort: 15632}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: ORRERY_ADVERTISE_ADDR, value: $(POD_NAME).orrery-nodes}
            - name: POD_ZONE  # empty unless the cluster copies its machines' topology labels to pods
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: POD_HOST
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: ORRERY_LOCALITY, value: "zone=$(POD_ZONE),host=$(POD_HOST)"}
            - {name: ORRERY_CLUSTER, value: "orrery"}
            - name: ORRERY_JOIN  # the first three, also when there are more
              value: orrery-0.orrery-nodes:15532,orrery-1.orrery-nodes:15532,orrery-2.orrery-nodes:15532
            - {name: ORRERY_CERTS, value: /secrets}
            - {name: ORRERY_REQUIRE_LOGIN, value: "true"}
            - {name: POSTGRES_PASSWORD_FILE, value: /secrets/password}
            - name: POD_IP  # the node listens on IPv6 if the pod has such an address
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: ORRERY_CPUS  # rounded up
              valueFrom: {resourceFieldRef: {resource: requests.cpu}}
            - {name: ORRERY_DRAIN_WAIT, value: "45"}
          resources:
            # The node sizes itself by the limit, and pods that use more than their request are evicted first.
            requests: {cpu: "1", memory: 4Gi}
            limits: {memory: 4Gi}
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
            secretName: orrery
            defaultMode: 0440
  # Claims are retained, so that scaling down by mistake loses no data. Delete the claim of a decommissioned node.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
