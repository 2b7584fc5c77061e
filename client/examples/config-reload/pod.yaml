# Live configuration reload: a sidecar syncs keys to files, so the application needs no client or restart.
# References the cluster `kv` in the same namespace, and the image that this cluster runs.
apiVersion: v1
kind: Pod
metadata:
  name: config-reload
spec:
  initContainers:
    # Sidecar. The application starts after the initial sync has written all files.
    - name: config
      image: registry.example/kvorum:0.2.0
      restartPolicy: Always
      # When the token expires, kvorum exits and is restarted with the current one. The files stay in place.
      command: [sh, -c, 'KVORUM_TOKEN=$(cat /etc/kvorum/token) exec kvorum "$@"', sh]
      args: [watch, config/, --sync-dir, /config, --, touch, /tmp/all-there]
      env:
        - { name: KVORUM_URL, value: https://kv }
        - { name: KVORUM_CA, value: /etc/kvorum/ca.crt }
      startupProbe:
        exec: { command: [test, -e, /tmp/all-there] }
        periodSeconds: 1
        failureThreshold: 300
      volumeMounts:
        - { name: config, mountPath: /config }
        - { name: kvorum, mountPath: /etc/kvorum, readOnly: true }
  containers:
    # Placeholder for the application. Files are replaced atomically, so it never reads a partial value.
    - name: program
      image: registry.example/kvorum:0.2.0
      command: [sh, -c, 'while sleep 1; do cat /config/greeting; echo; done']
      volumeMounts:
        - { name: config, mountPath: /config, readOnly: true }
  volumes:
    - name: config
      emptyDir: {}
    - name: kvorum
      projected:
        sources:
          - serviceAccountToken: { audience: kvorum, expirationSeconds: 3600, path: token }
          - configMap: { name: kv-ca }
