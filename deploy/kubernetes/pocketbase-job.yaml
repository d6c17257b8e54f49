# A CronJob on the volume of pocketbase.yaml. See docs/guide/kubernetes.md.
apiVersion: batch/v1
kind: CronJob
metadata: { name: pocketbase-usage }
spec:
  schedule: '0 3 * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          # Only one machine can mount the volume, so the job must run beside the application.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: { matchLabels: { app: pocketbase } }
          securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
          containers:
            - name: usage
              image: pocketbase:local
              command: [sh, -ec, 'du -s /data/pb_data >> /data/usage.log']
              volumeMounts: [{ name: data, mountPath: /data }]
          volumes:
            - { name: data, persistentVolumeClaim: { claimName: pocketbase } }
