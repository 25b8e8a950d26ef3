package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
)

func backupCommand(f *flags) *cobra.Command {
	i := &installFlags{flags: f}
	var passphrase passphraseSource
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write an encrypted file from which the founder can be restored",
		Long: `Write one encrypted file from which "causewayctl init --restore" brings the founder of a
built-in policy store back. It has the cluster's chart values, its root CA and the store's
CA with their keys, the admissions of the other clusters, and its RoutingPolicies, Drains,
AccessPolicies and ServiceExports. The command changes nothing in the cluster.

The passphrase has at least 12 characters. The file gets its name only after it has been
read back, and replaces an earlier backup of that name. Back up again after a join, a
removal, a change of a policy and a rotation of keys.`,
		Example: "  causewayctl backup prod.backup --context us-east\n  causewayctl backup prod.backup --context us-east --passphrase-file passphrase.txt",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return i.backUp(cmd.Context(), args[0], passphrase)
		},
	}
	passphrase.addFlag(cmd.Flags())
	i.addTimeout(cmd.Flags(), time.Minute)
	return cmd
}

func (i *installFlags) backUp(ctx context.Context, path string, source passphraseSource) error {
	cluster, err := i.cluster(i.context)
	if err != nil {
		return err
	}
	if err := backup.CheckTarget(path); err != nil {
		return err
	}
	passphrase, err := source.read(ctx, true)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, i.timeout)
	defer cancel()
	b, err := install.TakeBackup(ctx, cluster)
	if err != nil {
		return err
	}
	if err := b.Write(path, passphrase); err != nil {
		return err
	}
	if !b.Values.Bool("issuer.create") {
		warn("the backup lacks the key of your own issuer: a restored cluster needs an issuer with the same root CA")
	}
	if len(b.Voters) > 0 {
		warn("%s", asInvoked(fmt.Sprintf("the policy store has voting members in %v too, so this backup cannot be restored: "+
			"a lost founder is replaced with `causewayctl token create --replace %s` in another author", b.Voters, b.Founder.Cluster)))
	}
	_, err = fmt.Fprintf(i.out, "wrote and read back %s: cluster %s of federation %s, with the other members %v\n", path, b.Founder.Cluster, b.Federation, b.Members)
	return err
}
