package accident

// history begins as all do: the owner exports the service, and then the standby.
func history(name string, w Workload) History {
	return History{Name: name, Workload: w}.in(Setup, Act{Export, Owner}, Act{Export, Standby})
}

func (h History) in(phase Phase, acts ...Act) History {
	h.Acts[phase] = acts
	return h
}

// Fixed are the histories that every run plays. Each has broken the property in release 0.10.0.
func Fixed() []History {
	refuse, fence := Act{Refuse, Author}, Act{Op: Fence}
	all := []History{
		// A restriction outlasts the object that carried it.
		history("the export goes before the AccessPolicy", Stateless).in(BeforeNewAuthor, refuse, Act{Op: DeleteExportThenPolicy}),
		history("the AccessPolicy goes before the export", Stateless).in(BeforeNewAuthor, refuse, Act{Op: DeletePolicyThenExport}),
		history("the owner's namespace goes", Stateless).in(BeforeNewAuthor, refuse, Act{DeleteNamespace, Owner}).in(AfterRestore, Act{Op: EndKeptAccess}),
		history("the author's namespace goes", Stateless).in(BeforeNewAuthor, Act{Deny, Standby}, Act{DeleteNamespace, Author}).
			in(AfterRestore, Act{EndKeptResidency, Author}),
		history("an export with residency goes", Stateless).in(BeforeNewAuthor, Act{DenyByAnnotation, Author}, Act{Unexport, Owner}),
		// Calls show Refuse only after the 3 s for which a gateway tries to identify them, and the crash must come sooner.
		history("a crash follows an AccessPolicy", Stateless).in(BeforeCrash, Act{Omit, Standby}),
		history("a crash follows a residency rule", Stateless).in(BeforeCrash, Act{DenyByAnnotation, Standby}),
		history("a NetworkPolicy closes only the owner", Stateless).in(BeforeNewAuthor, Act{Op: Isolate}),

		// What was accepted restricts, and what was refused never acts.
		history("an order names an unknown region", Stateless).in(BeforeNewAuthor, Act{DenyWithUnknownRegion, Standby}),
		history("a stale promotion comes with residency", Indirect).in(BeforeNewAuthor, fence, Act{DenyWithStalePromotion, Standby}),
		history("an AccessPolicy has a bad entry", Stateless).in(BeforeNewAuthor, Act{Op: Admit}, Act{RefuseWithBadEntry, Author}),
		history("a refused promotion's cluster becomes an author", Indirect).in(BeforeNewAuthor, fence, Act{Op: PromoteWithoutAuthority}),

		// Two copies of data are never mixed.
		history("a new copy follows the oldest", Claim).in(BeforeNewAuthor, Act{Unexport, Owner}, Act{Export, Author}),
		history("a rollout adds volumes", Stateless).in(BeforeNewAuthor, Act{Op: LosePods}, Act{AddClaim, Standby}).in(AfterRestore, Act{AddClaim, Owner}),
		history("a read after a write gets 503", Stateless).in(BeforeNewAuthor, Act{Op: ReadAfterWrite}),
		history("clients bypass a promotion", Claim).in(BeforeNewAuthor, fence).in(AfterNewAuthor, Act{Op: PromotePastClients}),
		history("the primary check is empty", EmptyCheck).in(BeforeNewAuthor, fence).in(AfterNewAuthor, Act{Op: PromoteUnchecked}),
	}
	for _, w := range []Workload{HostPath, NFS, InlineCSI, Managed, Pooler} {
		// The last act shows that the standby could have served all along.
		all = append(all, history("two copies of "+string(w), w).in(AfterRestore, Act{Op: PreferStandby}))
	}
	return all
}
