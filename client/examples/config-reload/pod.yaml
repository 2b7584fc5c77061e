# Live configuration reload: a sidecar syncs keys to files, so the application needs no client or restart.
# References the cluster `kv` in the same namespace, and the chart's default image.
apiVersion: v1
kind: Pod
metadata:
  name: config-reload
spec:
  securityContext:
    runAsNonRoot: true
    seccompProfile: { type: RuntimeDefault }
  initContainers:
    # Sidecar. The application starts after the initial sync has written all files.
    - name: config
      image: kvorum:0.4.0
      restartPolicy: Always
      command: [kvorum, watch, config/, --sync-dir, /config, --, touch, /tmp/all-there]
      env:
        - { name: KVORUM_URL, value: https://kv }
      startupProbe:
        exec: { command: [test, -e, /tmp/all-there] }
        periodSeconds: 1
        failureThreshold: 300
      volumeMounts:
        - { name: config, mountPath: /config }
        # kvorum reads the token and the CA certificate from this directory, and reloads them.
        - { name: kvorum, mountPath: /etc/kvorum, readOnly: true }
      resources: &resources
        requests: { cpu: 10m, memory: 64Mi }
        limits: { memory: 256Mi }
      securityContext: &securityContext
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
  containers:
    # Placeholder for the application. Files are replaced atomically, so it never reads a partial value.
    - name: program
      image: kvorum:0.4.0
      command: [sh, -c, 'while sleep 1; do cat /config/greeting; echo; done']
      volumeMounts:
        - { name: config, mountPath: /config, readOnly: true }
      resources: *resources
      securityContext: *securityContext
  volumes:
    - name: config
      emptyDir: {}
    - name: kvorum
      projected:
        sources:
          - serviceAccountToken: { audience: kvorum, expirationSeconds: 3600, path: token }
          - configMap: { name: kv-ca, items: [{ key: ca.crt, path: ca.crt }] }
