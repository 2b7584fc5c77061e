{{/*
The name of the KvorumCluster, from which all other object names are derived. A subchart appends its name or alias to the
release name, so that its Service does not replace that of the parent chart.
*/}}
{{- define "kvorum.cluster" -}}
{{- $suffix := .Values.nameOverride | default (ternary "" (lower .Chart.Name | replace "_" "-") .Chart.IsRoot) -}}
{{- $name := .Values.fullnameOverride | default (list .Release.Name $suffix | compact | join "-") -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail (printf "invalid cluster name %q: it is used as a Service name, so it must start with a letter and contain only a-z, 0-9 and '-'; change the release name or set fullnameOverride" $name) -}}
{{- end -}}
{{- if gt (len $name) 40 -}}
{{- fail (printf "cluster name %q has %d characters: it is used in pod names and labels, so it must have at most 40 characters; change the release name or set fullnameOverride" $name (len $name)) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* Fails if an upgrade would rename the cluster. `helm template` cannot detect this, because it does not read objects. */}}
{{- define "kvorum.rejectRename" -}}
{{- if .Release.IsUpgrade -}}
{{- $name := include "kvorum.cluster" . -}}
{{- range (lookup "apps/v1" "Deployment" .Release.Namespace "").items -}}
  {{- $labels := .metadata.labels | default dict -}}
  {{- $installed := get $labels "app.kubernetes.io/instance" -}}
  {{- $isOwnRelease := eq (get (.metadata.annotations | default dict) "meta.helm.sh/release-name") $.Release.Name -}}
  {{- $isOwnChart := regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) (get $labels "helm.sh/chart") -}}
  {{- if and $isOwnRelease $isOwnChart (ne $installed $name) -}}
    {{- fail (printf "this upgrade would replace the cluster %q with an empty cluster named %q, so nothing was changed: set fullnameOverride=%s" $installed $name $installed) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kvorum.operator" -}}
{{- printf "%s-operator" (include "kvorum.cluster" .) -}}
{{- end -}}

{{- define "kvorum.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "kvorum.operator" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "serviceAccount.name is required if serviceAccount.create is false" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{/* "true" if the chart creates a ServiceAccount for the workers, and otherwise empty. */}}
{{- define "kvorum.createsWorkerServiceAccount" -}}
{{- $account := .Values.cluster.serviceAccount | default dict -}}
{{- if and $account.annotations (eq (toString $account.create) "false") -}}
{{- fail "cluster.serviceAccount.annotations has no effect if cluster.serviceAccount.create is false: annotate the existing ServiceAccount instead" -}}
{{- end -}}
{{- if or $account.create $account.annotations }}true{{ end -}}
{{- end -}}

{{/* The ServiceAccount of the workers; empty for the namespace's default. */}}
{{- define "kvorum.workerServiceAccount" -}}
{{- $name := get (.Values.cluster.pod | default dict) "serviceAccountName" -}}
{{- if include "kvorum.createsWorkerServiceAccount" . -}}
{{- $name = $name | default (printf "%s-worker" (include "kvorum.cluster" .)) -}}
{{- end -}}
{{- if eq $name (include "kvorum.serviceAccount" .) -}}
{{- fail (printf "the workers must not have the operator's permissions: set cluster.pod.serviceAccountName to a name other than %q" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The prefix of cluster-scoped names. Neither part can contain a colon, so the prefix is unique. */}}
{{- define "kvorum.clusterScope" -}}
{{- printf "kvorum:%s:%s" .Release.Namespace (include "kvorum.cluster" .) -}}
{{- end -}}

{{- define "kvorum.clusterRole" -}}
{{- printf "%s:operator" (include "kvorum.clusterScope" .) -}}
{{- end -}}

{{/* The image tag, without a digest. */}}
{{- define "kvorum.tag" -}}
{{- .Values.image.tag | default .Chart.AppVersion | splitList "@" | first -}}
{{- end -}}

{{- define "kvorum.image" -}}
{{- $repository := .Values.image.repository -}}
{{- with get (.Values.global | default dict) "imageRegistry" -}}
  {{- $repository = printf "%s/%s" (trimSuffix "/" .) (regexReplaceAll "^(localhost|[^/]*[.:][^/]*)/" $repository "") -}}
{{- end -}}
{{- $digest := .Values.image.digest | default (.Values.image.tag | default "" | splitList "@" | rest | join "") -}}
{{- list (printf "%s:%s" $repository (include "kvorum.tag" .)) $digest | compact | join "@" -}}
{{- end -}}

{{/* The image pull Secrets as a YAML list; empty if there are none. Global ones can be names or objects. */}}
{{- define "kvorum.pullSecrets" -}}
{{- $secrets := .Values.image.pullSecrets | default list -}}
{{- range get (.Values.global | default dict) "imagePullSecrets" | default list -}}
  {{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) -}}
{{- end -}}
{{- with $secrets }}{{ toYaml (uniq .) }}{{ end -}}
{{- end -}}

{{/* The labels that never change, for use in selectors. */}}
{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ include "kvorum.cluster" . | quote }}
{{- end -}}

{{- define "kvorum.labels" -}}
{{ include "kvorum.selector" . }}
app.kubernetes.io/version: {{ include "kvorum.tag" . | trunc 63 | trimAll "-_." | quote }}
app.kubernetes.io/part-of: kvorum
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* "true" unless crds.manage is false. */}}
{{- define "kvorum.managesCrds" -}}
{{- ne (get (.Values.crds | default dict) "manage" | toString) "false" -}}
{{- end }}
