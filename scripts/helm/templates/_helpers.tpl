{{- define "keelfs.labels" -}}
app.kubernetes.io/name: keelfs
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The directory of this release on each node. */}}
{{- define "keelfs.hostDir" -}}
{{ .Values.hostDir }}/{{ .Values.driverName }}
{{- end }}

{{- define "keelfs.image" -}}
image: {{ required "name the image of Keelfs with --set image=NAME" .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
{{- end }}

{{/*
What all pods have in common. Keelfs never talks to the API server, so it gets no token. It reads its settings from
variables named KEELFS_*, which the links to a Service called keelfs would also set.
*/}}
{{- define "keelfs.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Both DaemonSets must run wherever, and for as long as, a pod with a claim can. */}}
{{- define "keelfs.daemonPod" -}}
{{ include "keelfs.pod" . }}
priorityClassName: system-node-critical
nodeSelector: {{- toYaml .Values.nodeSelector | nindent 2 }}
tolerations:
  - operator: Exists
{{- end }}

{{/* The containers of the controller run as root only because root owns the Secret and the socket. */}}
{{- define "keelfs.unprivileged" -}}
securityContext:
  runAsUser: 0
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}
