apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ .Values.driverName | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
spec:
  attachRequired: false
  podInfoOnMount: false
  # Otherwise kubelet would change the group of every file in a claim whenever a pod starts.
  fsGroupPolicy: None
  volumeLifecycleModes: [Persistent]
