//go:build bench

package fleetbench

import "fmt"

// figure is one cost at one size.
type figure struct {
	name, unit string
	value      float64
}

// print writes the figure's line; suffix ends its name.
func (f figure) print(suffix string) {
	fmt.Printf("fleet_%s%s %.1f %s\n", f.name, suffix, f.value, f.unit)
}

// growth is the largest factor by which any cost has grown.
func growth(small, large []figure) figure {
	worst := figure{name: "growth_ratio", unit: "x"}
	for i := range small {
		worst.value = max(worst.value, large[i].value/small[i].value)
	}
	return worst
}
