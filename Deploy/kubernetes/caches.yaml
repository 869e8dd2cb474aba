# Cache nodes, as many as the load needs: kubectl apply -f caches.yaml, after voters.yaml
#
# They hold no marks and no disk, are ready within a second, and ask the voters (Docs/operating/autoscaling.md).
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quell-caches
  labels: {app: quell}
spec:
  selector:
    matchLabels: {app: quell, role: cache}
  template:
    metadata:
      labels: {app: quell, role: cache}
    spec:
      terminationGracePeriodSeconds: 20
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 8100, runAsGroup: 8100, fsGroup: 8100}
      containers:
        - name: quell
          image: quell:0.3.0
          args: [serve]
          env:
            - name: QUELL_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: QUELL_HOLDS, value: cache}
            - {name: QUELL_DATA, value: /tmp/data}
            - {name: QUELL_CLUSTER_KEY, value: /keys/cluster.key}
            - name: QUELL_JOIN
              value: "quell-0.quell-nodes:8103,quell-1.quell-nodes:8103,quell-2.quell-nodes:8103"
            - {name: QUELL_LISTEN, value: 0.0.0.0}
            - {name: QUELL_ADMIN_LISTEN, value: 127.0.0.1}
            - {name: QUELL_INSECURE_LISTEN, value: "true"}
            - {name: QUELL_PUBLIC_URL, value: "https://unsubscribe.example.com"}
          ports:
            - {name: http, containerPort: 8100}
            - {name: resp, containerPort: 8102}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 1
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /keys, readOnly: true}
            - {name: scratch, mountPath: /tmp}
      volumes:
        - name: keys
          secret:
            secretName: quell-keys
            defaultMode: 0440
            items: [{key: cluster.key, path: cluster.key}]
        - name: scratch
          emptyDir: {}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: quell-caches
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: quell-caches}
  minReplicas: 2
  maxReplicas: 20
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}
