package drillreport

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// literal keeps a user's text from being read as Markdown.
func literal(text string) string {
	return strings.NewReplacer(`\`, `\\`, "|", `\|`, "<", `\<`, "](", `]\(`, "`", "\\`", "*", `\*`, "\n", " ").Replace(text)
}

// evidenceTables has what real callers have got, and the results of the checks.
func evidenceTables(readings []api.DrillReading) string {
	var answers, checks strings.Builder
	for _, r := range readings {
		for _, a := range r.Answers {
			var calls []string
			for _, class := range slices.Sorted(maps.Keys(a.Calls)) {
				calls = append(calls, fmt.Sprintf("%s: %d", class, a.Calls[class]))
			}
			fmt.Fprintf(&answers, "| %s | %s | %s | %s | %s | %s | %s |\n", r.Client, r.Service, a.Cluster, strings.ToLower(a.Period), strings.Join(calls, ", "), micros(a.P50US), micros(a.P99US))
		}
		for _, c := range r.Checks {
			fmt.Fprintf(&checks, "| %s | %s | %s | %s | %s | %d of %d | %s |\n", r.Client, r.Service, c.Cluster, literal(c.Check), c.Result, c.Failed, c.Sent, literal(c.Finding))
		}
	}
	return table("What real callers got", "clients in | service | from | when | calls | p50 within | p99 within", answers.String()) +
		table("Checks", "sent from | service | standby | request | result | failed | finding", checks.String())
}

func table(title, columns, rows string) string {
	if rows == "" {
		return ""
	}
	return fmt.Sprintf("\n## %s\n\n| %s |\n|%s\n%s", title, columns, strings.Repeat("---|", strings.Count(columns, "|")+1), rows)
}
