# Three nodes that find each other through DNS. See docs/reference/deploy.md.

# Nodes find each other through this service. Its DNS name resolves to all pods, including those
# that are not ready.
apiVersion: v1
kind: Service
metadata: { name: quorlite-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorlite }
  ports: [{ name: peer, port: 4002 }]
---
# Clients connect to this service.
apiVersion: v1
kind: Service
metadata: { name: quorlite }
spec:
  selector: { app: quorlite }
  ports: [{ name: http, port: 4001 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: quorlite }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: quorlite } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: quorlite }
spec:
  serviceName: quorlite-nodes
  replicas: 3
  # Start all pods at once. By default, Kubernetes would wait for the first pod to be ready, but no
  # pod becomes ready until the nodes have formed a cluster.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector: { matchLabels: { app: quorlite } }
  template:
    metadata: { labels: { app: quorlite } }
    spec:
      terminationGracePeriodSeconds: 35
      automountServiceAccountToken: false
      # Service links would add environment variables named QUORLITE_*, and quorlite uses that
      # prefix for its own options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: quorlite } }
      containers:
        - name: quorlite
          # Replace this with your build of deploy/docker/Dockerfile.
          image: quorlite:local
          args:
            - serve
            - --id=$(POD)
            # If pods have only IPv6 addresses, listen on [::] here and in --peer.
            - --http=0.0.0.0:4001
            - --http-advertise=$(POD).quorlite-nodes.$(NAMESPACE).svc:4001
            # Names that end with .svc or .local need no entry.
            - --http-allow-host=quorlite.$(NAMESPACE),quorlite-nodes.$(NAMESPACE),$(POD).quorlite-nodes,$(POD).quorlite-nodes.$(NAMESPACE)
            - --auth=/etc/quorlite/users.json
            - --peer=0.0.0.0:4002
            - --peer-advertise=$(POD).quorlite-nodes.$(NAMESPACE).svc:4002
            - --discovery=dns
            - --discovery-config={"name":"quorlite-nodes"}
            - --bootstrap-expect=3
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: QUORLITE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: quorlite, key: cluster-secret } }
          ports:
            - { name: http, containerPort: 4001 }
            - { name: peer, containerPort: 4002 }
          startupProbe: { httpGet: { path: /healthz, port: http }, failureThreshold: 60 }
          livenessProbe: { httpGet: { path: /healthz, port: http }, timeoutSeconds: 10 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, timeoutSeconds: 5 }
          resources: { requests: { cpu: 500m, memory: 1Gi }, limits: { memory: 1Gi } }
          # Keep serving until the service no longer sends new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: users, mountPath: /etc/quorlite, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: users
          secret:
            secretName: quorlite
            # This is 0440: only root and the group of fsGroup can read the files. A TLS key needs that.
            defaultMode: 288
            items: [{ key: users.json, path: users.json }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
