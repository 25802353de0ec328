# Two pods that share a claim, for a release named keelfs. Each appends a line to /data/log every ten seconds.
# This file is not a template, so Helm does not install it: use `kubectl apply -f`.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: keelfs-example}
spec:
  storageClassName: keelfs
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: keelfs-example}
spec:
  replicas: 2
  selector:
    matchLabels: {app: keelfs-example}
  template:
    metadata:
      labels: {app: keelfs-example}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      containers:
        - name: writer
          image: busybox:1.37
          command: [sh, -ec, 'while true; do echo "$(date) $HOSTNAME" >>/data/log; sleep 10; done']
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: keelfs-example}
