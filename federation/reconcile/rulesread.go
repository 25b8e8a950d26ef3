package reconcile

// HasAllRules says whether this leader has made a table from the policy store, the AccessPolicies and the routes as
// it has read them in its own term. Until then, a rule that the View lacks may still exist.
func (v *View) HasAllRules() bool {
	return v.StoreSynced && v.Leading && v.Table.Epoch == v.Epoch && !v.Access.Pending && v.Access.Unreadable == "" && !v.HTTPRouting.declared.pending(v.Epoch)
}
