apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-controller
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "keelfs.labels" . | nindent 4 }}
spec:
  # Only one controller runs at a time, so the sidecars need no leader election. Running pods do not depend on it.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "keelfs.labels" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        {{- include "keelfs.labels" . | nindent 8 }}
        app.kubernetes.io/component: controller
      annotations:
        kubectl.kubernetes.io/default-container: controller
    spec:
      {{- include "keelfs.pod" . | nindent 6 }}
      {{- if .Values.sidecars.enabled }}
      serviceAccountName: {{ .Release.Name }}-controller
      {{- end }}
      priorityClassName: system-cluster-critical
      nodeSelector: {{- toYaml .Values.controller.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.controller.tolerations | nindent 8 }}
      containers:
        - name: controller
          {{- include "keelfs.image" . | nindent 10 }}
          args: [csi, serve, --endpoint=/csi/csi.sock, --driver-name={{ .Values.driverName }}, --controller]
          {{- include "keelfs.unprivileged" . | nindent 10 }}
          resources: {{- toYaml .Values.controller.resources | nindent 12 }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: secret, mountPath: /etc/keelfs, readOnly: true}
            - {name: tmp, mountPath: /tmp}
        {{- if .Values.sidecars.enabled }}
        {{- range list "provisioner" "resizer" (ternary "snapshotter" "" .Values.snapshots.enabled) | compact }}
        - name: csi-{{ . }}
          image: {{ get $.Values.sidecars . | quote }}
          imagePullPolicy: {{ $.Values.imagePullPolicy }}
          args:
            - --csi-address=/csi/csi.sock
            # With a short timeout, an event would show "deadline exceeded" instead of the driver's own error.
            - --timeout=60s
            {{- if eq . "provisioner" }}
            # Passes the namespace and the name of each claim, for `keelfs csi list`.
            - --extra-create-metadata
            {{- end }}
            {{- if eq . "resizer" }}
            # A claim can grow while it is in use, so the resizer need not watch all pods.
            - --handle-volume-inuse-error=false
            {{- end }}
          {{- include "keelfs.unprivileged" $ | nindent 10 }}
          resources: {{- toYaml $.Values.sidecars.resources | nindent 12 }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        {{- end }}
        {{- end }}
      volumes:
        - name: socket
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: secret
          secret: {secretName: {{ .Values.secrets.controller | quote }}, defaultMode: 0400}
        {{- if .Values.sidecars.enabled }}
        # The files that Kubernetes would otherwise mount in every container of the pod.
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap:
                  name: kube-root-ca.crt
                  items: [{key: ca.crt, path: ca.crt}]
              - downwardAPI:
                  items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
        {{- end }}
