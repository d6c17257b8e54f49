{{- if .Values.podMonitor.enabled -}}
{{- $secret := include "quorlite.filesName" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: quorlite
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.podMonitor.labels }}
spec:
  # The alerts and the dashboard expect the job quorlite.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      app.kubernetes.io/name: quorlite
      app.kubernetes.io/instance: {{ include "quorlite.instance" . }}
  podMetricsEndpoints:
    - port: https
      scheme: https
      path: /metrics
      basicAuth:
        username: { name: {{ $secret }}, key: prometheus-user }
        password: { name: {{ $secret }}, key: prometheus-password }
      tlsConfig:
        ca: { secret: { name: {{ $secret }}, key: ca.crt } }
{{- end }}
