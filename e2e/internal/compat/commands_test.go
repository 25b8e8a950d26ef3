//go:build compat

package compat_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestCommandsAndFlags(t *testing.T) {
	t.Parallel()
	now := programFacts(t, today)
	reportUnlisted(t, lost(interfaceOf(t, "commands", programFacts), now))
}

// programFacts are the commandFacts of all programs of a tree.
func programFacts(t *testing.T, tree string) facts {
	t.Helper()
	binaries, err := os.ReadDir(filepath.Join(tree, "cmd"))
	must(t, err)
	names := []string{"causeway-demo"}
	for _, b := range binaries {
		if b.Name() != "internal" {
			names = append(names, b.Name())
		}
	}
	f := facts{}
	for _, name := range names {
		maps.Copy(f, commandFacts([]string{name}, func(command []string) string {
			// The standard library's flag package writes its help to standard error. Some defaults come from
			// the environment or the host's name, and must be the same on every machine.
			const help = `env -i POD_NAME=pod ${GOCOVERDIR:+"GOCOVERDIR=$GOCOVERDIR"} "$@" --help 2>&1`
			return run(t, tree, "sh", slices.Concat([]string{"-c", help, "sh", "bin/" + name}, command[1:])...)
		}))
	}
	return f
}

var (
	commandList = regexp.MustCompile(`(?m)^[A-Z][A-Za-z ]* Commands:\n((?:  .*\n)+)`)
	flagList    = regexp.MustCompile(`(?s)(?:\nFlags:|^Usage of \S+)\n.*|\nGlobal Flags:\n.*`)
	// flagLine matches "  -o, --output string   …" and "  -out string", with the further lines of the description.
	flagLine    = regexp.MustCompile(`(?m)^ {2,6}(?:(-\w), )?(--?[\w-]+)(?: (\S+))?.*(?:\n(?: {7}| {4}\t).*)*`)
	flagDefault = regexp.MustCompile(`\(default ("(?:[^"\\]|\\.)*"|\[.*\]|\S+)\)$`)
)

// commandFacts are a command, its flags with their types, defaults and shorthands, and the same of
// every command below it, as their help texts give them.
func commandFacts(command []string, help func(command []string) string) facts {
	name, text := strings.Join(command, " "), help(command)
	f := facts{name: "command"}
	for _, m := range flagLine.FindAllStringSubmatch(flagList.FindString(text), -1) {
		f[name+" "+m[2]] = m[3]
		f[name+" "+m[2]+" default"] = "" // the help leaves out a zero value
		if d := flagDefault.FindStringSubmatch(m[0]); d != nil {
			f[name+" "+m[2]+" default"] = d[1]
		}
		if m[1] != "" {
			f[name+" "+m[1]] = m[2]
		}
	}
	for _, list := range commandList.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(list[1]) {
			maps.Copy(f, commandFacts(append(slices.Clone(command), strings.Fields(line)[0]), help))
		}
	}
	return f
}

func TestCommandBreaksAreCaught(t *testing.T) {
	of := func(subcommand string, flags func(*cobra.Command)) facts {
		return commandFacts([]string{"ctl"}, func(command []string) string {
			var out strings.Builder
			root, sub := &cobra.Command{Use: "ctl"}, &cobra.Command{Use: subcommand, Run: func(*cobra.Command, []string) {}}
			flags(sub)
			root.AddCommand(sub)
			root.SetOut(&out)
			root.SetArgs(append(slices.Clone(command[1:]), "--help"))
			must(t, root.Execute())
			return out.String()
		})
	}
	output := func(c *cobra.Command) { c.Flags().StringP("output", "o", "", "the format") }
	was := of("get", output)
	wantBreaks(t, lost(was, of("get", func(c *cobra.Command) { output(c); c.Flags().Bool("watch", false, "go on") })))
	wantBreaks(t, lost(was, of("get", func(c *cobra.Command) { c.Flags().Int("output", 0, "") })), `ctl get --output was "string", is "int"`, "ctl get -o is gone")
	wantBreaks(t, lost(was, of("show", output)), "ctl get is gone", "--help is gone", "--help default is gone", "--output is gone", "--output default is gone", "-h is gone", "-o is gone")

	wait := func(d time.Duration, usage string) facts {
		return of("get", func(c *cobra.Command) { c.Flags().Duration("wait", d, usage) })
	}
	wantBreaks(t, lost(wait(time.Second, "how long"), wait(time.Second, "how long (default 2s)\nto wait")))
	wantBreaks(t, lost(wait(time.Second, "how\nlong"), wait(time.Minute, "how\nlong")), `ctl get --wait default was "1s", is "1m0s"`)
	wantBreaks(t, lost(wait(0, "how long"), wait(time.Second, "how long")), `ctl get --wait default was "", is "1s"`)
}
