# PocketBase on a replicated volume. See docs/guide/kubernetes.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: pocketbase }
spec:
  storageClassName: quorlite
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 5Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: pocketbase }
spec:
  replicas: 1
  # Only one machine can mount the volume, so the old pod must end before the new one starts.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: pocketbase } }
  template:
    metadata: { labels: { app: pocketbase } }
    spec:
      # A new volume belongs to root. With fsGroup, the application's user can write it.
      securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      containers:
        - name: pocketbase
          # PocketBase publishes no image. Name your own, with the program on its PATH.
          image: pocketbase:local
          command: [pocketbase, serve, '--http=0.0.0.0:8090', --dir=/data/pb_data]
          ports: [{ name: http, containerPort: 8090 }]
          readinessProbe:
            httpGet: { path: /api/health, port: http }
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: pocketbase } }
---
apiVersion: v1
kind: Service
metadata: { name: pocketbase }
spec:
  selector: { app: pocketbase }
  ports: [{ name: http, port: 80, targetPort: http }]
