package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// withEntry appends entry to text. entry names the item of a policy's spec.callers that matched, and is empty if none did.
func withEntry(text, entry string) string { return strings.TrimSpace(text + " " + entry) }

func destinationsText(w io.Writer, all []explain.Destination) {
	for _, d := range all {
		sign := " "
		if d.State == federation.DestinationFailed {
			sign = "!"
		}
		if say(w, "%s %s", sign, d.Text); d.Load > 1 {
			say(w, "! %s:%d would need %s of the capacity of %s", d.Service, d.Port, part(d.Load), d.Cluster)
		}
	}
}

// movesTables prints the drains, the clusters held for manual failback, the remaining delays before traffic returns
// (dwells), and the failed destinations. It omits empty sections.
func movesTables(w io.Writer, s explain.Status) {
	if len(s.Drains) > 0 {
		say(w, "\nDRAIN\tORIGIN\tPLACE\tBY\tENDS\tLEFT")
	}
	for _, d := range s.Drains {
		say(w, "%s\t%s\t%s\t%q\t%s\t%s", d.Name, d.Origin, d.Place, d.By, unless(d.EndsAt.IsZero(), d.EndsAt.UTC().Format(time.RFC3339)), cmp.Or(d.Progress(), "nothing"))
	}
	var notes []string
	for _, h := range s.Holds {
		notes = append(notes, "HELD: "+h.String())
	}
	for _, u := range s.Unheld {
		if u.Reason != explain.UnheldNeverServed {
			notes = append(notes, "NOT HELD: "+u.String())
		}
	}
	for _, one := range s.Services {
		if one.DwellLeftMS > 0 {
			notes = append(notes, fmt.Sprintf("DWELL: %s:%s begins to return in %s", one.Service, portText(one.Port, one.Protocol), age(one.DwellLeftMS)))
		}
	}
	for _, d := range s.FailedDestinations {
		notes = append(notes, "FAILED: "+d.Text)
	}
	if len(notes) > 0 {
		say(w, "\n%s", strings.Join(notes, "\n"))
	}
}

func heldText(service, cluster string) string {
	return fmt.Sprintf("%s is awaiting failback: it is only a last resort until `causewayctl failback %s`", cluster, service)
}
