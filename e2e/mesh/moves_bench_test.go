//go:build bench

package mesh_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
)

// plannedMove is one case of benchMoves.
type plannedMove struct {
	kind            string
	flaw            standbyFlaw
	callers, checks bool
}

const movesPerSecond = 6

// plannedMoves has each standby with the evidence that can show its flaw. A flaw without a handler accepts no connection.
func plannedMoves() (all []plannedMove) {
	deaf := standbyFlaw{name: "deaf"}
	for _, kind := range []string{"drain", "rollout"} {
		for _, flaw := range standbyFlaws(movesPerSecond) {
			if flaw.byCalls || flaw.name == "well" {
				all = append(all, plannedMove{kind: kind, flaw: flaw, callers: true})
			}
			if flaw.byCheck || flaw.name == "well" {
				all = append(all, plannedMove{kind: kind, flaw: flaw, checks: true})
			}
		}
		all = append(all, plannedMove{kind: kind, flaw: deaf})
	}
	return append(all, slices.Repeat([]plannedMove{{kind: "promotion", flaw: deaf}, {kind: "promotion", flaw: standbyFlaw{name: "well", handler: inStock}}}, 2)...)
}

// play says whether the move has ended with the exit code 0.
func (m plannedMove) play(t *testing.T, w *webService) (out string, passed bool) {
	if w.west.set(m.flaw.handler); m.flaw.handler == nil {
		noError(t, w.west.server.Close())
	}
	if m.checks {
		w.writeCheck(t)
	}
	if m.callers {
		w.call(t, "eu-west", movesPerSecond, 0.15)
	}
	command := "drain" + w.inEast() + "--for 1m --wait"
	switch m.kind {
	case "rollout":
		return w.rollWest(t)
	case "promotion":
		w.fence(t)
		command = "promote " + w.id + " --to us-west"
	}
	out, err := w.ctl(t, "eu-west", strings.Fields(command)...)
	return out, err == nil
}

func (s *scene) benchMoves(t *testing.T) {
	var sound, falseRefusals, flawed, falsePasses atomic.Int64
	var lanes errgroup.Group
	lanes.SetLimit(6)
	for _, m := range plannedMoves() {
		lanes.Go(func() error {
			t.Run(fmt.Sprintf("%s, %s, callers %t", m.kind, m.flaw.name, m.callers), func(t *testing.T) {
				cases, wrong, well := &flawed, &falsePasses, m.flaw.name == "well"
				if well {
					cases, wrong = &sound, &falseRefusals
				}
				cases.Add(1)
				if out, passed := m.play(t, s.exportWeb(t, eastFirst)); passed != well {
					wrong.Add(1)
					t.Error(out)
				}
			})
			return nil
		})
	}
	for _, standby := range slices.Repeat(untidyStandbys(), 2) {
		lanes.Go(func() error {
			t.Run("untidy, "+standby.name, func(t *testing.T) {
				sound.Add(1)
				if out, passed := standby.play(t, s.exportWeb(t, eastFirst, standby.annotations...)); !passed {
					falseRefusals.Add(1)
					t.Error(out)
				}
			})
			return nil
		})
	}
	noError(t, lanes.Wait())
	fmt.Printf("move_sound_standbys %d cases\nmove_visible_flaws %d cases\n", sound.Load(), flawed.Load())
	fmt.Printf("move_false_passes %d cases\nmove_false_refusal_percent %.1f %%\n", falsePasses.Load(), 100*float64(falseRefusals.Load())/float64(sound.Load()))
}
