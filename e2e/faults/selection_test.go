package faults

import (
	"slices"
	"testing"
)

func TestRowsRunOnceAndInTheOrderOfTheMatrix(t *testing.T) {
	for list, want := range map[string][]int{
		"14,15,16":   {15, 14, 16}, // row 15 signs with the root that row 14 retires
		"16,17,1":    {1, 17, 16},  // row 17 needs the cluster that row 16 removes
		"16,16":      {16},
		"16,fast,10": {3, 5, 6, 7, 7, 10, 12, 29, 30, 31, 16},
	} {
		var got []int
		for _, s := range selected(t, list) {
			got = append(got, s.row)
		}
		if !slices.Equal(got, want) {
			t.Errorf("-rows %s runs %v, want %v", list, got, want)
		}
	}
}
