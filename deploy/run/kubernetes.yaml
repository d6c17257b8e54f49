# An application with three nodes, for Kubernetes 1.30 or newer. See docs/reference/deploy.md.

# Nodes find each other through this service. Its DNS name resolves to all pods, including those
# that are not ready.
apiVersion: v1
kind: Service
metadata: { name: app-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: app }
  ports: [{ name: peer, port: 4002 }]
---
# Clients connect to this service. Every pod passes them on to the active node.
apiVersion: v1
kind: Service
metadata: { name: app }
spec:
  selector: { app: app }
  ports: [{ name: web, port: 80, targetPort: proxy }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: app } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: app }
spec:
  serviceName: app-nodes
  replicas: 3
  # Start all pods at once. By default, Kubernetes would wait for the first pod to be ready, but no
  # pod becomes ready until the nodes have formed a cluster.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      terminationGracePeriodSeconds: 95
      # The pod's first process then collects the processes that a stopped application leaves.
      shareProcessNamespace: true
      automountServiceAccountToken: false
      # Service links would add environment variables named QUORLITE_*, and quorlite uses that
      # prefix for its own options.
      enableServiceLinks: false
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: app } }
      containers:
        - name: app
          # Replace this with your build of deploy/run/Dockerfile.
          image: app:local
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # If pods have only IPv6 addresses, listen on [::] here and in QUORLITE_PROXY.
            - { name: QUORLITE_ID, value: '$(POD)' }
            - { name: QUORLITE_HTTP, value: '0.0.0.0:4001' }
            - { name: QUORLITE_HTTP_ADVERTISE, value: '$(POD).app-nodes.$(NAMESPACE).svc:4001' }
            - { name: QUORLITE_PEER, value: '0.0.0.0:4002' }
            - { name: QUORLITE_PEER_ADVERTISE, value: '$(POD).app-nodes.$(NAMESPACE).svc:4002' }
            - { name: QUORLITE_DISCOVERY, value: 'dns' }
            - { name: QUORLITE_DISCOVERY_CONFIG, value: '{"name":"app-nodes"}' }
            - { name: QUORLITE_BOOTSTRAP_EXPECT, value: '3' }
            - { name: QUORLITE_AUTH, value: '/etc/quorlite/users.json' }
            - { name: QUORLITE_CONFIG, value: '/etc/quorlite/secret.toml' }
            # The memory of the node and its mount. The rest is for the application.
            - { name: QUORLITE_MEMORY, value: '1GiB' }
          ports:
            - { name: http, containerPort: 4001 }
            - { name: peer, containerPort: 4002 }
            - { name: proxy, containerPort: 8080 }
          startupProbe: { httpGet: { path: /healthz, port: http }, failureThreshold: 60 }
          livenessProbe: { httpGet: { path: /healthz, port: http }, timeoutSeconds: 10 }
          # Not /active: the standbys would never be ready, and a rollout would wait for them.
          readinessProbe: { httpGet: { path: /readyz, port: http }, timeoutSeconds: 5 }
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            # Replace example.com/fuse with the name under which a device plugin offers /dev/fuse.
            limits: { memory: 2Gi, example.com/fuse: 1 }
          # Keep serving until the service no longer sends new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          securityContext:
            # The default AppArmor profile forbids all mounts.
            appArmorProfile: { type: Unconfined }
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [SYS_ADMIN, SETUID, SETGID, KILL, CHOWN, DAC_OVERRIDE, FOWNER]
          volumeMounts:
            - { name: data, mountPath: /var/lib/app }
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /etc/quorlite, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret:
            secretName: app
            # This is 0400: the node can read the files, and the application cannot.
            defaultMode: 256
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
