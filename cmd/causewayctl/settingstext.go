package main

import (
	"io"
	"slices"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// settingsText is a table of the settings in force, with the policy that each comes from.
func settingsText(w io.Writer, settings []explain.Setting) {
	if len(settings) == 0 {
		return
	}
	say(w, "\nSETTING\tVALUE\tFROM")
	for _, s := range settings {
		say(w, "%s\t%s\t%s", s.Name, s.Value, s.Policy)
	}
}

// planSettingsText lists the settings that a service would have, if they change. Callers differ only during a rollout, so one stands for all.
func planSettingsText(w io.Writer, name string, consumers []explain.PlanConsumer) {
	i := slices.IndexFunc(consumers, func(c explain.PlanConsumer) bool { return !slices.Equal(c.Before.Settings, c.After.Settings) })
	if i < 0 {
		return
	}
	for _, s := range consumers[i].After.Settings {
		say(w, "  %s  would take %s from %s: %s", name, s.Name, s.Policy, s.Value)
	}
}
