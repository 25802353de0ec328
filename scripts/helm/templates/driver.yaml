apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ .Values.driverName | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
spec:
  attachRequired: false
  podInfoOnMount: false
  # kubelet passes the fsGroup of a pod to the driver, which applies it once, and not whenever a pod starts.
  fsGroupPolicy: None
  volumeLifecycleModes: [Persistent]
