# For metrics discovery only. It includes the standby operators, which have their own metrics.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvorum.operator" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
spec:
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
    app.kubernetes.io/component: operator
  ports:
    # Named like the workers' probe and metrics port.
    - name: ops
      port: 8082
      targetPort: http
      appProtocol: http
