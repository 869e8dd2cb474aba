# Three voters, each with a disk and a name of its own: kubectl apply -f voters.yaml
#
# First the keys, made once and kept (`quell init keys`):
#   kubectl create secret generic quell-keys --from-file=keys/cluster.key --from-file=keys/admin.key \
#       --from-file=keys/deployer.key
# Once the cluster runs, leave cluster.key alone in it. The image is that of Deploy/container.
apiVersion: v1
kind: Service
metadata:
  name: quell-nodes
  labels: {app: quell}
spec:
  # The names of pods, also of those that are not ready: they become ready by finding each other.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: quell, role: voter}
  ports:
    - {name: peers, port: 8103}
    - {name: peers-udp, port: 8103, protocol: UDP}
---
# For sending workers and the Ingress of the API: pods that may answer `allow`.
apiVersion: v1
kind: Service
metadata:
  name: quell
  labels: {app: quell}
spec:
  selector: {app: quell}
  ports:
    - {name: http, port: 8100}
    - {name: resp, port: 8102}
---
# For the Ingress of /u/: a voter takes opt-outs also while it may not answer `allow`. The Ingress asks
# another one where one refuses.
apiVersion: v1
kind: Service
metadata:
  name: quell-optouts
  labels: {app: quell}
spec:
  publishNotReadyAddresses: true
  selector: {app: quell, role: voter}
  ports:
    - {name: http, port: 8100}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quell-voters
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: quell, role: voter}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quell
  labels: {app: quell}
spec:
  serviceName: quell-nodes
  replicas: 3
  # All at once: the first founds the cluster when it is linked to the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: quell, role: voter}
  template:
    metadata:
      labels: {app: quell, role: voter}
    spec:
      terminationGracePeriodSeconds: 20
      # QUELL_PORT and its like, which Kubernetes would set for the services above, are not needed.
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 8100, runAsGroup: 8100, fsGroup: 8100}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: quell, role: voter}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: quell, role: voter}
      containers:
        - name: quell
          image: quell:0.3.0
          args: [serve]
          env:
            - name: QUELL_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Pods fail alone; where nodes of one zone fail together, run a StatefulSet a zone.
            - {name: QUELL_ZONE, value: $(QUELL_NAME)}
            - {name: QUELL_DATA, value: /var/lib/quell/data}
            - {name: QUELL_CLUSTER_KEY, value: /keys/cluster.key}
            - {name: QUELL_BOOTSTRAP, value: "true"}
            - {name: QUELL_VOTERS, value: "quell-0,quell-1,quell-2"}
            - name: QUELL_JOIN
              value: "quell-0.quell-nodes:8103,quell-1.quell-nodes:8103,quell-2.quell-nodes:8103"
            - {name: QUELL_LISTEN, value: 0.0.0.0}
            - {name: QUELL_ADMIN_LISTEN, value: 127.0.0.1}
            - {name: QUELL_ADVERTISE, value: $(QUELL_NAME).quell-nodes}
            - {name: QUELL_INSECURE_LISTEN, value: "true"}
            - {name: QUELL_PUBLIC_URL, value: "https://unsubscribe.example.com"}
            # Whoever is named here may name any client: the addresses of the Ingress' pods and
            # nobody else's. Without them all clients share the limits of the Ingress.
            - {name: QUELL_TRUSTED_PROXIES, value: "127.0.0.0/8"}
          ports:
            - {name: http, containerPort: 8100}
            - {name: resp, containerPort: 8102}
            - {name: peers, containerPort: 8103}
            - {name: peers-udp, containerPort: 8103, protocol: UDP}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quell}
            - {name: keys, mountPath: /keys, readOnly: true}
            - {name: scratch, mountPath: /tmp}
      volumes:
        - name: keys
          secret: {secretName: quell-keys, defaultMode: 0440}
        - name: scratch
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 20Gi}}
