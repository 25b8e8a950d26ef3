package tcpresult

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

func TestWhatTheClientHasGot(t *testing.T) {
	type outcomes = []degraded.Outcome
	// In a script, a is the pod's answer, c the client's end, p the pod's end, r its reset, u the report of an undelivered answer, and a dot a second.
	events := map[rune]socket.Event{'a': socket.GotData, 'c': socket.SentEnd, 'p': socket.GotEnd, 'r': socket.GotError, 'u': socket.Undelivered}
	for script, want := range map[string]outcomes{
		"a.r":    {degraded.Served},
		"c.ap":   {degraded.Served},
		".ca":    {degraded.Abandoned, degraded.Served},
		".caapu": {degraded.Abandoned, degraded.Served, degraded.Abandoned},
		".acu":   {degraded.Served},
		"c.au":   {degraded.Served},
		".c.p":   {degraded.Abandoned},
		".":      {degraded.Abandoned},
		"":       {degraded.Canceled},
		"c.p":    {degraded.Canceled},
		"c.r":    {degraded.Canceled},
		"p.c":    {degraded.Dropped},
		"r":      {degraded.Failed},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got outcomes
			w := &Watch{atPod: true, began: time.Now(), tell: func(o degraded.Outcome) { got = append(got, o) }}
			for _, step := range script {
				if step == '.' {
					<-time.After(time.Second)
				} else {
					w.Happened(events[step])
				}
			}
			if w.Happened(socket.Closed); !slices.Equal(got, want) {
				t.Errorf("%q: %v, want %v", script, got, want)
			}
		})
	}
}

func TestWhoSpeaksFirst(t *testing.T) {
	type steps = []degraded.Progress
	// In a script, h is the PROXY protocol's header, q the client's request, a the pod's answer, and c the client's end.
	events := map[rune]socket.Event{'h': socket.SentData, 'q': socket.SentData, 'a': socket.GotData, 'c': socket.SentEnd}
	for script, want := range map[string]steps{
		"qqa": {degraded.Sent}, "a": {degraded.Greeted}, "ca": nil, "h": nil, "hq": {degraded.Sent}, "ha": {degraded.Greeted},
	} {
		var got steps
		w := &Watch{atPod: true, idle: true, ownHeader: script[0] == 'h', tell: func(degraded.Outcome) {}, progress: func(p degraded.Progress) { got = append(got, p) }}
		for _, step := range script {
			w.Happened(events[step])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q: %v, want %v", script, got, want)
		}
	}
}
