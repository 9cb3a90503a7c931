# Joins a Kubernetes cluster to a federation, as a datacenter that only dials out. It needs only the
# image of mobius, and the secret "mobius-invitation". docs/start/containers.md explains it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mobius
spec:
  # An invitation is for one node. A second pod would be refused.
  replicas: 1
  serviceName: mobius
  selector:
    matchLabels: { app.kubernetes.io/name: mobius }
  template:
    metadata:
      labels: { app.kubernetes.io/name: mobius }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 100
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise each start would open the node's keys to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: mobius
          # Where you have pushed the image of "npm run image".
          image: mobius:1.1.0
          # On loopback, no other pod reaches the node's own ports, and a new pod may have any address.
          args: [start, -address=127.0.0.1, -join=@/invitation/invitation]
          readinessProbe:
            exec:
              command: [sh, -c, "curl -fsS --noproxy '*' http://127.0.0.1:8500/v1/status/leader | grep -q :"]
            periodSeconds: 5
            timeoutSeconds: 5
          # A limit on CPU time would delay heartbeats, so there is none.
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /consul/data }
            - { name: invitation, mountPath: /invitation, readOnly: true }
      volumes:
        - name: invitation
          secret: { secretName: mobius-invitation }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
---
# Pods call other datacenters at mobius:PORT. List each port of "mobius reach" here.
apiVersion: v1
kind: Service
metadata:
  name: mobius
spec:
  selector: { app.kubernetes.io/name: mobius }
  ports:
    - { name: reach-9191, port: 9191 }
