package explain

// The next steps for Store.Warning and Status.AuthorsWarning.
const (
	StoreRemedy   = "Run `causewayctl store grow` for three members in three regions"
	AuthorsRemedy = "Run `causewayctl store grow` for three voters and three authors; with an etcd of your own, run `causewayctl authors add NAME` for a cluster in another region"
)

// RecoverAdvice is the sentence for a Store.Recover.
func RecoverAdvice(command string) string {
	return "The clusters that run the policy store do not answer. If they are off, start a new store with `" + command + "`"
}
