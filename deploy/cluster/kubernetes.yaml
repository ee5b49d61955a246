# A cluster of three nodes on three machines. Build the Dockerfile, push the image, set `image` below, and run:
#
#   parley cluster credentials credentials
#   parley keygen keys.json
#   kubectl create secret generic parley-cluster \
#     --from-file=credentials/ca.crt --from-file=credentials/tls.crt --from-file=credentials/tls.key
#   kubectl create secret generic parley-keys --from-file=keys.json
#   kubectl apply -f kubernetes.yaml
#   kubectl exec parley-0 -- /parley cluster status
#
# Put further settings in a secret named parley-env. Attachments need PARLEY_MEDIA_STORE=s3://BUCKET/PREFIX
# and the bucket's credentials. Route clients to the service "parley" through a proxy that terminates TLS.
# Changing `replicas` does not change the members: see docs/operate/cluster.md.
apiVersion: v1
kind: Service
metadata:
  name: parley
spec:
  selector:
    app.kubernetes.io/name: parley
  ports:
    - name: http
      port: 8080
      targetPort: http
---
apiVersion: v1
kind: Service
metadata:
  name: parley-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node is ready only after it has reached the others
  selector:
    app.kubernetes.io/name: parley
  ports:
    - name: cluster
      port: 7400
      targetPort: cluster
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: parley
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: parley
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parley
spec:
  replicas: 3
  serviceName: parley-peers
  podManagementPolicy: Parallel # no node is ready alone; updates still replace one pod at a time
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: parley
  template:
    metadata:
      labels:
        app.kubernetes.io/name: parley
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false # they would add PARLEY_* variables
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: parley
      containers:
        - name: parley
          image: registry.example.com/parley:VERSION
          env:
            - name: PARLEY_PEERS # each node finds its own entry by its host name
              value: parley-0.parley-peers:7400,parley-1.parley-peers:7400,parley-2.parley-peers:7400
            - name: PARLEY_CLUSTER_LISTEN
              value: 0.0.0.0:7400
            - name: PARLEY_CLUSTER_CREDENTIALS
              value: /etc/parley/cluster
            - name: PARLEY_KEYS
              value: /etc/parley/keys/keys.json
            - name: PARLEY_DATA
              value: /data/parley
          envFrom:
            - secretRef:
                name: parley-env
                optional: true
          ports:
            - name: http
              containerPort: 8080
            - name: cluster
              containerPort: 7400
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cluster, mountPath: /etc/parley/cluster, readOnly: true}
            - {name: keys, mountPath: /etc/parley/keys, readOnly: true}
      volumes:
        - name: cluster
          secret: {secretName: parley-cluster, defaultMode: 0440}
        - name: keys
          secret: {secretName: parley-keys, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
