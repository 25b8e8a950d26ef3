package upgrade

// These let a test bring its own saved copy of the policy store.
var (
	StandbyExports       = standbyExports
	InheritedSettings    = inheritedSettings
	UnnumberedPromotions = unnumberedPromotions
)
