package drillreport

import (
	"fmt"
	"html"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// The plot's dimensions, in pixels.
const (
	plotWidth, plotHeight = 640, 260
	plotLeft, plotBottom  = 50, 210
	plotTop, plotStep     = 50, 36
)

// SVG plots how long new connections took, before the fault and during it: the share
// of them in buckets of up to 1, 2, 4 … ms, all clients together.
func SVG(d *api.FailoverDrill) string {
	before, during := sumOf(d.Status.Readings)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="11">`+"\n", plotWidth, plotHeight)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" fill="#fff"/>`+"\n", plotWidth, plotHeight)
	fmt.Fprintf(&b, `<text x="%d" y="18" font-size="13">%s: how long %s took</text>`+"\n", plotLeft, html.EscapeString(d.Name), Unit(d))
	legend(&b, plotLeft, "#9aa5b1", fmt.Sprintf("before the fault (%d)", total(before)))
	legend(&b, plotLeft+170, "#2b6cb0", fmt.Sprintf("during it (%d, and %d failed)", total(during), d.Status.Failed))
	for _, percent := range []int{0, 50, 100} {
		y := plotBottom - percent*(plotBottom-plotTop)/100
		fmt.Fprintf(&b, `<line x1="%d" x2="%d" y1="%d" y2="%d" stroke="#ddd"/><text x="%d" y="%d" text-anchor="end">%d%%</text>`+"\n",
			plotLeft, plotWidth-10, y, y, plotLeft-5, y+4, percent)
	}
	for i := range max(len(before), len(during)) {
		x := plotLeft + 4 + i*plotStep
		bar(&b, x, "#9aa5b1", before, i)
		bar(&b, x+14, "#2b6cb0", during, i)
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="middle">%s</text>`+"\n", x+14, plotBottom+15, bound(i))
	}
	fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="middle">time until an endpoint accepted or answered (upper bound of each bucket)</text>`+"\n</svg>\n", plotWidth/2, plotHeight-12)
	return b.String()
}

func legend(b *strings.Builder, x int, color, text string) {
	fmt.Fprintf(b, `<rect x="%d" y="27" width="10" height="10" fill="%s"/><text x="%d" y="36">%s</text>`+"\n", x, color, x+14, text)
}

func bar(b *strings.Builder, x int, color string, counts []int64, i int) {
	if i >= len(counts) || counts[i] == 0 {
		return
	}
	height := max(1, int(counts[i]*(plotBottom-plotTop)/total(counts)))
	fmt.Fprintf(b, `<rect x="%d" y="%d" width="13" height="%d" fill="%s"><title>%d</title></rect>`+"\n", x, plotBottom-height, height, color, counts[i])
}

// bound is the upper end of a bucket.
func bound(i int) string {
	if ms := 1 << i; ms < 1000 {
		return fmt.Sprintf("%d ms", ms)
	}
	return fmt.Sprintf("%d s", (1<<i)/1000)
}

func sumOf(readings []api.DrillReading) (before, during []int64) {
	add := func(to *[]int64, counts []int64) {
		for i, n := range counts {
			if i == len(*to) {
				*to = append(*to, 0)
			}
			(*to)[i] += n
		}
	}
	for _, r := range readings {
		add(&before, r.Before)
		add(&during, r.During)
	}
	return before, during
}

func total(counts []int64) (sum int64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
