package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxMatrixRegions is how many columns fit a wide terminal.
const maxMatrixRegions = 8

func latencyTable(w io.Writer, l explain.Latency, list bool) {
	switch {
	case len(l.Pairs) == 0:
		_, _ = fmt.Fprintln(w, "No round trip has been measured yet. That takes two clusters; `causewayctl status` shows the members.")
	case list || len(l.Regions) > maxMatrixRegions:
		pairList(w, l.Pairs)
	default:
		latencyMatrix(w, l)
		troubled := slices.DeleteFunc(slices.Clone(l.Pairs), func(p explain.RegionPair) bool {
			return p.State == explain.PairOK || p.State == explain.PairEstimated
		})
		if len(troubled) > 0 {
			_, _ = fmt.Fprintln(w)
			pairList(w, troubled)
		}
	}
	if l.Omitted > 0 {
		_, _ = fmt.Fprintf(w, "\n%d more pairs are left out. Ask a cluster in their source region.\n", l.Omitted)
	}
}

func latencyMatrix(w io.Writer, l explain.Latency) {
	cells := map[[2]string]string{}
	for _, p := range l.Pairs {
		cells[[2]string{p.From, p.To}] = latencyCell(p)
	}
	_, _ = fmt.Fprintf(w, "Round trips in ms, p50 / p99 of the last %s\n\n", age(l.WindowMS))
	_, _ = fmt.Fprintf(w, "FROM \\ TO\t%s\n", strings.Join(l.Regions, "\t"))
	for _, from := range l.Regions {
		row := []string{from}
		for _, to := range l.Regions {
			row = append(row, orNone(cells[[2]string{from, to}]))
		}
		_, _ = fmt.Fprintln(w, strings.Join(row, "\t"))
	}
}

func latencyCell(p explain.RegionPair) string {
	both := milliseconds(p.P50MS) + " / " + milliseconds(p.P99MS)
	switch p.State {
	case explain.PairOK:
		return both
	case explain.PairEstimated:
		return "~" + milliseconds(p.RTTMS)
	case explain.PairDown, explain.PairStale, explain.PairUnknown:
		return strings.ToUpper(string(p.State))
	default:
		return both + " " + strings.ToUpper(string(p.State))
	}
}

func milliseconds(ms float64) string { return strconv.FormatFloat(ms, 'f', 1, 64) }

func pairList(w io.Writer, pairs []explain.RegionPair) {
	_, _ = fmt.Fprintln(w, "FROM\tTO\tSTATE\tLATEST\tUSUAL\tP50\tP99\tLOSS\tLINKS UP\tAGE")
	for _, p := range pairs {
		estimated := p.State == explain.PairEstimated
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", p.From, p.To, p.State, rtt(p.RTTMS), rtt(p.UsualMS), rtt(p.P50MS), rtt(p.P99MS),
			unless(estimated || p.RTTMS == 0, federation.DecimalPercent(p.Loss)),
			unless(estimated || p.State == explain.PairStale || p.State == explain.PairUnknown, fmt.Sprintf("%d/%d", p.Links-p.LinksDown, p.Links)),
			unless(estimated, age(p.AgeMS)))
	}
}
