package release

import (
	"slices"

	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"
)

// stoppedByHook reports whether a `helm uninstall` has ended in its pre-delete hook, which refuses while other
// members depend on the cluster. Helm has then deleted nothing, but leaves the release "uninstalling", in
// which state it cannot be upgraded. The hand-over needs an upgrade.
func stoppedByHook(r *helm.Release) bool {
	return r.Info.Status == common.StatusUninstalling && slices.ContainsFunc(r.Hooks, func(h *helm.Hook) bool {
		phase := h.LastRun.Phase // Helm stores the release before it runs a hook, and not again if that fails
		return slices.Contains(h.Events, helm.HookPreDelete) && (phase == helm.HookPhaseRunning || phase == helm.HookPhaseFailed)
	})
}

// refusedByHook reports whether a `helm upgrade` has ended in a pre-upgrade hook, and so has applied nothing. A revision
// that has failed later may be the one that runs.
func refusedByHook(r *helm.Release) bool {
	return r.Info.Status == common.StatusFailed && slices.ContainsFunc(r.Hooks, func(h *helm.Hook) bool {
		return slices.Contains(h.Events, helm.HookPreUpgrade) && h.LastRun.Phase == helm.HookPhaseFailed
	})
}
