# Health checks of the kinds of Stator for Argo CD, which otherwise considers all objects healthy. Add them to the ConfigMap of Argo CD:
#
#   kubectl patch configmap argocd-cm --namespace argocd --patch-file argocd-cm.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.stator.dev_Table: &health |
    -- Exactly one condition is True. A condition of an older generation does not concern later changes.
    local states = {Ready = "Healthy", Reconciling = "Progressing", Stalled = "Degraded"}
    for _, condition in ipairs((obj.status or {}).conditions or {}) do
      local is_current = condition.observedGeneration == obj.metadata.generation
      if condition.status == "True" and is_current and states[condition.type] then
        local rests = condition.reason == "Paused" or condition.reason == "Suspended"
        return {status = rests and "Suspended" or states[condition.type], message = condition.message}
      end
    end
    return {status = "Progressing", message = "the operator has not seen it yet"}
  resource.customizations.health.stator.dev_NodePool: *health
  resource.customizations.health.stator.dev_ObjectStore: *health
  resource.customizations.health.stator.dev_Backup: *health
  resource.customizations.health.stator.dev_BackupSchedule: *health
  resource.customizations.health.stator.dev_ClusterRestore: *health
  resource.customizations.health.stator.dev_RemoteCluster: *health
  resource.customizations.health.stator.dev_GlobalTable: *health
  resource.customizations.health.stator.dev_AccessKey: *health
  resource.customizations.health.stator.dev_Trigger: *health
  resource.customizations.health.stator.dev_Migration: *health
