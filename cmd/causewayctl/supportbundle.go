package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/inspect"
	"github.com/causeway-mesh/causeway/cmd/internal/supportbundle"
	"github.com/causeway-mesh/causeway/federation/version"
)

const maxLogLines = 100_000

func supportBundleCommand(f *flags) *cobra.Command {
	var lines int64
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "support-bundle [FILE]",
		Short: "Collect one cluster's objects, events, logs and metrics into an archive, without secrets",
		Long: `Write a tar.gz with what someone needs to diagnose this cluster: Causeway's objects,
events, the ends of its logs, the status and metrics of operators and gateways, and the
result of causewayctl check. FILE defaults to causeway-support-TIME.tar.gz, and must not
exist.

The archive has no Secret. The values of environment variables and annotations are
redacted, except Causeway's own annotations, GOMEMLIMIT, GOMAXPROCS and GOGC. The archive
does have names and addresses: look through it before you share it. What cannot be
collected is listed in errors.txt, and does not fail the command.`,
		Example: `  causewayctl support-bundle --context eu-west
  causewayctl support-bundle eu-west.tar.gz --context eu-west --log-lines 500`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if lines < 0 || lines > maxLogLines || timeout <= 0 {
				return fmt.Errorf("--log-lines must be from 0 to %d, and --timeout must be positive", maxLogLines)
			}
			name := "causeway-support-" + time.Now().UTC().Format("20060102T150405Z") + ".tar.gz"
			if len(args) > 0 {
				name = args[0]
			}
			file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) //nolint:gosec // the user names it
			if errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("%s exists and is left as it is: name another file", name)
			} else if err != nil {
				return err
			}
			summary, err := writeSupportBundle(cmd.Context(), f, file, lines, timeout)
			if err := errors.Join(err, file.Close()); err != nil {
				return errors.Join(err, os.Remove(name))
			}
			report := fmt.Sprintf("wrote %s with %d files\n", name, summary.Files)
			if n := len(summary.Errors); n > 0 {
				report += fmt.Sprintf("%d could not be collected in full; errors.txt in the archive says why\n", n)
			}
			_, err = fmt.Fprint(f.out, report)
			return err
		},
	}
	cmd.Flags().Int64Var(&lines, "log-lines", 5000, "lines from the end of each container's log; 0 collects no logs")
	cmd.Flags().DurationVar(&timeout, "timeout", 2*time.Minute, "time to collect; the archive has what has arrived by then")
	return cmd
}

func writeSupportBundle(ctx context.Context, f *flags, file *os.File, lines int64, timeout time.Duration) (supportbundle.Summary, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	report, err := runCheck(ctx, f, inspect.Options{}, min(checkTimeout, timeout/2))
	if err != nil {
		return supportbundle.Summary{}, err
	}
	var text bytes.Buffer
	checkText(&text, report)
	asJSON, err := json.Marshal(report)
	if err != nil {
		return supportbundle.Summary{}, fmt.Errorf("encoding the result of the checks: %w", err)
	}
	config, admin, err := diagnosisClients(ctx, f)
	if err != nil {
		return supportbundle.Summary{}, err
	}
	about := strings.Join([]string{"causewayctl " + version.String(), "collected " + time.Now().UTC().Format(time.RFC3339), "namespace " + f.namespace, ""}, "\n")
	return supportbundle.Write(ctx, file, supportbundle.Config{
		Namespace: f.namespace, LogLines: lines,
		Extra: map[string][]byte{"about.txt": []byte(about), "check.txt": text.Bytes(), "check.json": asJSON},
	}, supportbundle.Deps{APIServer: config, Admin: admin})
}
