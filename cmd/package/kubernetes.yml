# Three daemons as a StatefulSet; see "Run the daemon in Kubernetes" in mosaik-operations(7). Set the image before you apply it.
#
# No pod is ready without a quorum, so the pods must start together (Parallel) and find each other before they are ready
# (publishNotReadyAddresses).
apiVersion: v1
kind: Service
metadata: {name: mosaik}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mosaik}
  ports: [{name: quic, port: 6677, protocol: UDP}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mosaik}
spec:
  serviceName: mosaik
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: mosaik}}
  template:
    metadata: {labels: {app: mosaik}}
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {app: mosaik}}
      containers:
      - name: mosaik
        image: registry.example.org/mosaik
        command: [mosaik-bootstrap]
        args:
        - --bind=*:6677
        - --metrics=*:9464
        - --data=/var/lib/mosaik/data
        - --require-expect
        - --expect=3
        - --pool
        env:
        - name: MOSAIK_NETWORK
          valueFrom: {secretKeyRef: {name: mosaik, key: network}}
        - name: MOSAIK_PEERS
          value: "mosaik-0.mosaik:6677 mosaik-1.mosaik:6677
            mosaik-2.mosaik:6677"
        securityContext:
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        resources:
          requests: {cpu: 100m, memory: 1Gi}
          limits: {memory: 1Gi}
        startupProbe:
          httpGet: {path: /live, port: 9464}
          failureThreshold: 60
        livenessProbe:
          httpGet: {path: /live, port: 9464}
          timeoutSeconds: 10
        readinessProbe:
          httpGet: {path: /health, port: 9464}
          periodSeconds: 2
        volumeMounts:
        - {name: data, mountPath: /var/lib/mosaik}
        - {name: tmp, mountPath: /tmp}
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 10Gi}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mosaik}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: mosaik}}
