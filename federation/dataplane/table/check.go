package table

// MaxCheckCause bounds CheckResult.Cause, in bytes.
const MaxCheckCause = 256

// CheckResult is what one gateway's health check says of one exported service.
type CheckResult struct {
	// Checked counts the endpoints, and Failing those of them that fail.
	Checked, Failing uint32
	// DrainedPassing counts those of Served.Drained that pass.
	DrainedPassing uint32 `json:",omitempty"`
	// Cause names one failing endpoint, and how it fails.
	Cause string `json:",omitempty"`
	// Primary is the result of the primary check.
	Primary PrimaryResult `json:",omitzero"`
}

// PrimaryResult is what the latest round of a primary check has found. The zero value is no result.
type PrimaryResult struct {
	// Found says that an endpoint has passed. Otherwise Answer names one, and how it has failed.
	Found  bool   `json:",omitempty"`
	Answer string `json:",omitempty"`
}
