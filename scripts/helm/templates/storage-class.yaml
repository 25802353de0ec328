{{- if .Values.storageClass.create -}}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .Values.storageClass.name | default .Release.Name | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
  {{- if .Values.storageClass.default }}
  annotations:
    storageclass.kubernetes.io/is-default-class: "true"
  {{- end }}
provisioner: {{ .Values.driverName | quote }}
allowVolumeExpansion: true
volumeBindingMode: Immediate
reclaimPolicy: {{ .Values.storageClass.reclaimPolicy }}
{{- with .Values.storageClass.keepDeleted }}
parameters:
  keepDeleted: {{ . | quote }}
{{- end }}
{{- with .Values.storageClass.mountOptions }}
mountOptions: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
