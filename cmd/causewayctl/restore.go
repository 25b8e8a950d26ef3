package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
)

// restoreFlags are those of init that restore a founder.
type restoreFlags struct {
	file       string
	passphrase passphraseSource
}

func (r *restoreFlags) add(p *pflag.FlagSet) {
	p.StringVar(&r.file, "restore", "", "file written by causewayctl backup; restores the backed-up cluster in this one, with its names, region and chart values")
	r.passphrase.addFlag(p)
}

// given reports whether init was asked for a restore, and must not found a federation.
func (r *restoreFlags) given(p *pflag.FlagSet) bool {
	return p.Changed("restore") || p.Changed("passphrase-file")
}

func (r *restoreFlags) run(ctx context.Context, i *installFlags, cluster *install.Cluster, o install.InitOptions) error {
	switch {
	case r.file == "":
		return errors.New("--restore is empty: give the file that `causewayctl backup` has written")
	case i.output == "yaml":
		return errors.New("--output yaml would lack the keys of the backup: restore without it")
	}
	passphrase, err := r.passphrase.read(ctx, false)
	if err != nil {
		return err
	}
	b, err := backup.Read(r.file, passphrase)
	if err != nil {
		return err
	}
	restoration, err := b.Restoration()
	if err != nil {
		return err
	}
	plan, err := install.PlanRestore(ctx, cluster, b, o)
	if err != nil {
		return err
	}
	return i.carryOut(ctx, cluster, plan, fmt.Sprintf(`Cluster %s of federation %s is restored as of %s. Its later changes are lost:
apply later policies and removals again. A cluster that joined later must leave, and join with a new token.
Never start the original again. Check the members, and take a new backup:
  causewayctl status --context %[4]s
  causewayctl backup FILE --context %[4]s`, plan.Cluster, plan.Federation, b.Taken.Format(time.RFC3339), o.Context)+restoration.Advice())
}
