{{- $dir := include "keelfs.hostDir" . -}}
{{- $plugin := printf "%s/plugins/%s" .Values.kubeletDir .Values.driverName -}}
# The node service has no state and no keys, and registers with kubelet by itself. Running pods do not depend on it.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-node
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "keelfs.labels" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        {{- include "keelfs.labels" . | nindent 8 }}
        app.kubernetes.io/component: node
    spec:
      {{- include "keelfs.daemonPod" . | nindent 6 }}
      containers:
        - name: node
          {{- include "keelfs.image" . | nindent 10 }}
          args:
            - csi
            - serve
            - --endpoint=/csi/csi.sock
            - --driver-name={{ .Values.driverName }}
            - --mount={{ $dir }}/mounts/volume
            - --node-id=$(NODE_NAME)
            - --registration-dir=/registration
            - --kubelet-endpoint={{ $plugin }}/csi.sock
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          securityContext: {privileged: true, runAsUser: 0}
          resources: {{- toYaml .Values.node.resources | nindent 12 }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: registration, mountPath: /registration}
            - {name: pods, mountPath: "{{ .Values.kubeletDir }}/pods", mountPropagation: Bidirectional}
            - {name: mounts, mountPath: "{{ $dir }}/mounts", mountPropagation: HostToContainer}
      volumes:
        - name: socket
          hostPath: {path: {{ $plugin | quote }}, type: DirectoryOrCreate}
        - name: registration
          hostPath: {path: "{{ .Values.kubeletDir }}/plugins_registry", type: Directory}
        - name: pods
          hostPath: {path: "{{ .Values.kubeletDir }}/pods", type: Directory}
        - name: mounts
          hostPath: {path: "{{ $dir }}/mounts", type: DirectoryOrCreate}
