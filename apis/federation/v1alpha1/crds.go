package v1alpha1

// ConditionCRDsInstalled says whether the API server serves every kind of Causeway and of the MCS API. The operator
// works without a missing one, except for that kind's own feature. True: Installed. False: CRDMissing.
const ConditionCRDsInstalled = "CRDsInstalled"

// Reasons of CRDsInstalled.
const (
	// ReasonInstalled means that every kind is served.
	ReasonInstalled = "Installed"
	// ReasonCRDMissing means that a CRD is missing, is being deleted, or lacks the version that the operator needs.
	ReasonCRDMissing = "CRDMissing"
)
