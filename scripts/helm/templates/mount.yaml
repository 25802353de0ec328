{{- $dir := include "keelfs.hostDir" . -}}
{{- $options := list "nodev" "kill-on-lost-lock=true" (printf "state-dir=%s/state" $dir) -}}
{{- $cache := .Values.mount.cache | default dict -}}
{{- if $cache.dir -}}
{{- $options = append $options "cache-dir=/var/cache/keelfs" -}}
{{- end -}}
{{- if $cache.size -}}
{{- $_ := required "mount.cache.size needs mount.cache.dir" $cache.dir -}}
{{- $options = append $options (printf "cache-size=%s" $cache.size) -}}
{{- end -}}
# The mount has its own pod, so that it does not end when the driver restarts.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-mount
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "keelfs.labels" . | nindent 6 }}
      app.kubernetes.io/component: mount
  # The new pod starts beside the old one and takes the live mount over. The old pod is deleted only when the new one
  # is ready, so applications keep their open files and locks.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        {{- include "keelfs.labels" . | nindent 8 }}
        app.kubernetes.io/component: mount
    spec:
      {{- include "keelfs.daemonPod" . | nindent 6 }}
      # The new pod takes the FUSE connection from a process of the old one.
      hostPID: true
      # Connections to the servers must not depend on the pod network, which may start later and stop earlier.
      hostNetwork: true
      # On SIGTERM, the mount writes back all dirty data before it unmounts.
      terminationGracePeriodSeconds: 120
      containers:
        - name: mount
          {{- include "keelfs.image" . | nindent 10 }}
          # kubelet cannot create the mount point as a hostPath, because its check would fail on a dead mount.
          command:
            - bash
            - -c
            - mkdir "$1" 2>/dev/null; exec keelfs mount --take-over "$(</etc/keelfs/volume)" "$@"
            - mount
          args:
            - {{ printf "%s/mounts/volume" $dir | quote }}
            - -o
            - {{ concat $options .Values.mount.options | join "," | quote }}
          env:
            # This file is not in a volume, so that a restarted container does not find it.
            - {name: KEELFS_READY_FILE, value: /tmp/ready}
          # The pod is ready once this probe has succeeded. A readiness probe could time out later on a busy node, and
          # an update deletes an old pod that is not ready without waiting for the new one.
          startupProbe:
            exec: {command: [test, -e, /tmp/ready]}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 86400
          securityContext: {privileged: true, runAsUser: 0}
          resources: {{- toYaml .Values.mount.resources | nindent 12 }}
          volumeMounts:
            - {name: secret, mountPath: /etc/keelfs, readOnly: true}
            - {name: mounts, mountPath: "{{ $dir }}/mounts", mountPropagation: Bidirectional}
            - {name: state, mountPath: "{{ $dir }}/state"}
            {{- if $cache.dir }}
            - {name: cache, mountPath: /var/cache/keelfs}
            {{- end }}
      volumes:
        - name: secret
          secret: {secretName: {{ .Values.secrets.node | quote }}, defaultMode: 0400}
        - name: mounts
          hostPath: {path: "{{ $dir }}/mounts", type: DirectoryOrCreate}
        - name: state
          hostPath: {path: "{{ $dir }}/state", type: DirectoryOrCreate}
        {{- if $cache.dir }}
        - name: cache
          hostPath: {path: {{ $cache.dir | quote }}, type: DirectoryOrCreate}
        {{- end }}
