# A merge patch for the ConfigMap argocd-cm that adds a health check for KvorumCluster. See docs/how-to/gitops.md.
data:
  resource.customizations.health.kvorum.dev_KvorumCluster: |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the operator to process the spec" }
    end
    local is = {}
    for _, condition in ipairs(status.conditions or {}) do
      is[condition.type] = condition.status == "True"
    end
    local health = "Degraded"
    if is.Ready then
      health = "Healthy"
    elseif status.phase == "Hibernated" or (obj.spec.paused and not is.Degraded) then
      health = "Suspended"
    elseif is.Progressing and status.phase ~= "Unavailable" then
      -- The condition Degraded is briefly true in every rolling restart, which must not fail the sync.
      health = "Progressing"
    end
    return { status = health, message = status.message }
