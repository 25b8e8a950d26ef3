package upgrade

// StandbyExports lets a test bring its own saved copy of the policy store.
var StandbyExports = standbyExports
