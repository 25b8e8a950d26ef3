package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// targetLegend explains the columns in which status and explain describe a serving cluster.
const targetLegend = `  READY    ready endpoints / all endpoints in the serving cluster
  CAP      relative capacity: ready endpoints times the export's endpoint-weight
  LOAD     connections in use, as a share of what the export's endpoint-connections allows
  ERRORS   share of recent calls that failed
  -        unknown, or not applicable`

func statusCommand(f *flags) *cobra.Command {
	var namespace string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the federation's clusters, links, gateways and services",
		Long: `Show the federation as one cluster sees it: its connection to the policy store, the other
clusters, the links between regions, its own gateways, and where each imported service is
routed. During a network fault the views differ, so query more than one cluster. With
--namespace it leaves out the services of other namespaces, and the tables of clusters,
links and gateways. If a service's calls go to several clusters, the columns READY to
ERRORS describe only one of them; "causewayctl explain" lists each.

  VERDICT  status of another cluster as this one sees it; FOR is how long it has had it
  SEEN     how long ago the latest evidence for that status arrived
  TABLE    version of a gateway's route table: 1/11 is table 11 of leader term 1
` + targetLegend,
		Example: `  causewayctl status --context eu-west
  causewayctl status -n shop
  causewayctl status -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			op, err := f.leader(cmd.Context(), f.context)
			if err != nil {
				return err
			}
			s, err := op.Status(cmd.Context())
			if err != nil {
				return err
			}
			if namespace != "" {
				s = s.OfNamespace(namespace)
				return f.print(s, func(w io.Writer) { namespaceTable(w, s, namespace) })
			}
			return f.print(s, func(w io.Writer) { statusTable(w, s) })
		},
	}
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "show only the services of this namespace (default: all)")
	return cmd
}

func statusTable(w io.Writer, s explain.Status) {
	statusHeader(w, s)
	clusterTables(w, s)
	serviceTables(w, s)
}

// namespaceTable is statusTable without the clusters, links and gateways.
func namespaceTable(w io.Writer, s explain.Status, namespace string) {
	if statusHeader(w, s); len(s.Services) == 0 {
		say(w, "\n%s imports no service of namespace %s.", s.Cluster, namespace)
		return
	}
	serviceTables(w, s)
}

func statusHeader(w io.Writer, s explain.Status) {
	_, _ = fmt.Fprintf(w, "Federation %s as cluster %s sees it (operator %s, epoch %d)\n", s.Federation, s.Cluster, s.Replica, s.Epoch)
	if s.Store.Recover != "" {
		say(w, "STORE LOST: %s", explain.RecoverAdvice(s.Store.Recover))
	}
	if s.Store.Withheld != "" {
		say(w, "NO LEASE: %s", s.Store.Withheld)
	}
	_, _ = fmt.Fprintf(w, "Policy store: %s, revision %d, %s%s\n", s.Store.Reason, s.Store.Revision, proved(s.Store), note(s.Store.Message))
	if s.Store.Warning != "" && s.Store.Recover == "" {
		_, _ = fmt.Fprintf(w, "  Warning: %s. %s\n", s.Store.Warning, explain.StoreRemedy)
	}
	if len(s.Authors) > 0 {
		_, _ = fmt.Fprintf(w, "Authors: %s\n", strings.Join(s.Authors, ", "))
	}
	for _, d := range s.Disagreements {
		_, _ = fmt.Fprintf(w, "  Warning: %s; see causewayctl check\n", d)
	}
	if s.AuthorsWarning != "" && s.Store.Recover == "" {
		_, _ = fmt.Fprintf(w, "  Warning: %s. %s\n", s.AuthorsWarning, explain.AuthorsRemedy)
	}
	_, _ = fmt.Fprintf(w, "Gossip: %s, %d other members answer%s\n", s.Gossip.Reason, s.Gossip.Alive, note(s.Gossip.Message))
	if slices.ContainsFunc(s.Removed, func(r explain.RemovedCluster) bool { return r.Name == s.Cluster }) {
		_, _ = fmt.Fprintf(w, "REMOVED: %s\n", s.NameConflict)
	} else if s.NameConflict != "" {
		_, _ = fmt.Fprintf(w, "NAME CONFLICT: %s\n", s.NameConflict)
	}
	if s.APIServerLost {
		_, _ = fmt.Fprintln(w, "API SERVER LOST: this cluster's API server does not answer its operator; routes are unchanged")
	} else if s.LeaseLost {
		_, _ = fmt.Fprintln(w, "LEASE LOST: this cluster's API server delays or refuses writes; endpoints are current, and all other changes wait")
	}
	if s.CallersUnknown != "" {
		say(w, "CALLERS UNKNOWN: rules that name callers refuse this cluster's pods: %s", s.CallersUnknown)
	}
	if i := slices.IndexFunc(s.Fences, func(f explain.Fence) bool { return f.Fault != "" }); i >= 0 {
		_, _ = fmt.Fprintf(w, "CALLS FAIL: %s: %s; the last table has all active clusters\n", s.Fences[i].Service, s.Fences[i].Fault)
	}
	for _, d := range s.Drills {
		say(w, "DRILL: %s", d)
	}
}

func clusterTables(w io.Writer, s explain.Status) {
	_, _ = fmt.Fprintln(w, "\nMEMBER\tREGION\tVERDICT\tFOR\tSEEN\tRTT\tCAUSE")
	for _, m := range s.Members {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", m.Name, m.Region, m.Verdict,
			unless(m.Self, age(m.AgeMS)), unless(m.Self || m.ProofMS == 0 && m.Verdict == string(federation.Unknown), age(m.ProofMS)), rtt(m.RTTMS), m.Cause)
	}
	if len(s.Removed) > 0 {
		_, _ = fmt.Fprintln(w, "\nREMOVED\tBY\tAT\tREASON")
	}
	for _, r := range s.Removed {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.Name, r.Author, r.Time.Format(time.RFC3339), r.Reason)
	}
	_, _ = fmt.Fprintln(w, "\nFROM\tTO\tSTATE\tRTT\tJITTER\tLOSS\tMEASURED")
	for _, l := range s.Matrix {
		if l.Estimated {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t~%s\t-\t-\testimated\n", l.From, l.To, l.State, rtt(l.RTTMS))
			continue
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s ago\n", l.From, l.To, linkState(l),
			rtt(l.RTTMS), rtt(l.JitterMS), unless(l.RTTMS == 0, federation.DecimalPercent(l.Loss)), age(l.AgeMS))
	}
	_, _ = fmt.Fprintln(w, "\nGATEWAY\tCONNECTED\tADVERTISES\tTABLE\tTROUBLE")
	for _, g := range s.Gateways {
		_, _ = fmt.Fprintf(w, "%s\t%t\t%s\t%d/%d%s\t%s\n", g.Instance, g.Connected, g.Advertise, g.TableEpoch, g.Table, behind(g), trouble(g))
	}
}

func serviceTables(w io.Writer, s explain.Status) {
	_, _ = fmt.Fprintln(w, "\nSERVICE\tPORT\tGOES TO\tREADY\tCAP\tLOAD\tERRORS\tRULE")
	for _, svc := range s.Services {
		c := goesTo(svc)
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", svc.Service, portText(svc.Port, svc.Protocol), goesText(svc),
			unless(svc.Goes == "", ready(c)), capacity(c), percent(c.LoadPerMille), errorsText(c), withEntry(svc.Rule, svc.Entry))
	}
	answersTable(w, s.Services)
	causesTable(w, s.Services)
	degradedTable(w, s.Services)
	movesTables(w, s)
	fenceTable(w, s.Fences)
}

// fenceTable lists the services that have an active cluster, if there are any.
func fenceTable(w io.Writer, fences []explain.Fence) {
	header := "\nSERVICE\tACTIVE\tPROMOTION\tPOLICY\tSTATE\n"
	for _, f := range fences {
		state := "Open"
		switch {
		case f.Fault != "":
			state = "Unavailable: " + f.Fault
		case f.Lapsing != "":
			state = "Lapsing: " + f.Lapsing
		case f.Closing != "":
			state = "Closing: " + f.Closing
		case f.Paused:
			state = "Paused"
		}
		_, _ = fmt.Fprintf(w, "%s%s\t%s\t%d\t%s\t%s\n", header, f.Service, f.Active, f.Promotion, f.Policy, state)
		header = ""
	}
}

// answersTable lists what this cluster's callers get from the ports that they call.
func answersTable(w io.Writer, services []explain.Service) {
	header := "\nSERVICE\tPORT\tCALLERS GOT (LAST 10 S)\n"
	for _, s := range services {
		if s.Answers != nil {
			_, _ = fmt.Fprintf(w, "%s%s\t%s\t%s\n", header, s.Service, portText(s.Port, s.Protocol), s.Answers)
			header = ""
		}
	}
}

// causesTable lists the ports whose calls are slow or fail, if there are any.
func causesTable(w io.Writer, services []explain.Service) {
	header := "\nSERVICE\tPORT\tCAUSE\n"
	for _, s := range services {
		if s.Troubled() {
			say(w, "%s%s\t%s\t%s", header, s.Service, portText(s.Port, s.Protocol), s.Diagnosis.Finding)
			header = ""
		}
	}
}

func linkState(l explain.Leg) string {
	if l.UsualMS > 0 {
		return "Slow, usually " + rtt(l.UsualMS)
	}
	return l.State
}

// degradedTable lists the targets that serve badly and the ports that miss their objectives, if there are any.
func degradedTable(w io.Writer, services []explain.Service) {
	header := "\nSERVICE\tPORT\tCLUSTER\tSTATE\tEVIDENCE\n"
	for _, s := range services {
		if s.Burn != nil {
			say(w, "%s%s\t%s\t-\tBurning\tthe error budget burns %s", header, s.Service, portText(s.Port, s.Protocol), s.Burn)
			header = ""
		}
		if s.Late != nil {
			_, _ = fmt.Fprintf(w, "%s%s\t%s\t-\tLate\t%s\n", header, s.Service, portText(s.Port, s.Protocol), s.Late)
			header = ""
		}
		for _, c := range s.Candidates {
			if c.Degraded != nil {
				_, _ = fmt.Fprintf(w, "%s%s\t%s\t%s\tDegraded\t%s\n", header, s.Service, portText(s.Port, s.Protocol), c.Cluster, s.DegradedText(c))
				header = ""
			}
		}
	}
}

// goesTo is the candidate that a service's new connections go to; zero if there is none.
func goesTo(s explain.Service) explain.Candidate {
	for _, c := range s.Candidates {
		if c.Cluster == s.Goes {
			return c
		}
	}
	return explain.Candidate{}
}

func trouble(g explain.Gateway) string {
	var out []string
	for port, reason := range g.FailedPorts {
		out = append(out, port+": "+reason)
	}
	for cluster, reason := range g.Untrusted {
		out = append(out, cluster+": "+reason)
	}
	if len(g.NotReachedBy) > 0 {
		out = append(out, "not reached by "+strings.Join(g.NotReachedBy, ", "))
	}
	if g.Drained {
		out = append(out, "zone "+g.Zone+" is out of use")
	}
	if g.Isolated {
		out = append(out, "this gateway reaches no other cluster, so new connections go to this cluster's other gateways")
	} else if g.Starting {
		out = append(out, "starting: gets clients once it reaches the same clusters as the other gateways")
	}
	if g.ShortOfCPU != nil {
		out = append(out, g.ShortOfCPU.String()+"; "+explain.CPURemedy)
	}
	for _, s := range g.ShedByPeers {
		out = append(out, s.String()+"; there, "+explain.CPURemedy)
	}
	for _, p := range g.DegradedPaths {
		out = append(out, p.String())
	}
	if g.Draining {
		out = append(out, "draining")
	}
	return orNone(strings.Join(out, "; "))
}

func behind(g explain.Gateway) string {
	if g.Behind {
		return " (behind)"
	}
	return ""
}

func proved(s explain.Store) string {
	if s.AgeMS == 0 && !s.Connected {
		return "never confirmed as current"
	}
	return "confirmed as current " + age(s.AgeMS) + " ago"
}

func age(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	if d >= 10*time.Second {
		return d.Round(time.Second).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

func rtt(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1fms", ms)
}

func note(message string) string {
	if message == "" {
		return ""
	}
	return ": " + message
}

func unless(not bool, s string) string {
	if not {
		return "-"
	}
	return s
}

func orNone(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
