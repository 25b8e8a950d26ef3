package clusterdns

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestCoreDNSMustTurnUnreadyBeforeItExits(t *testing.T) {
	for name, c := range map[string]struct {
		health string
		period int32
		ok     bool
	}{
		"kubeadm's":          {"health {\n lameduck 5s\n}", 0, false},
		"the remedy":         {"health {\n lameduck 25s\n}", 2, true},
		"a shorter lameduck": {"health { lameduck 15s }", 2, true},
		"only the lameduck":  {"health { lameduck 25s }", 0, false},
		"a long lameduck":    {"health { lameduck 40s }", 0, true},
		"a comment":          {"health # lameduck 40s", 2, false},
		"no lameduck at all": {"health", 2, false},
	} {
		containers := []corev1.Container{{ReadinessProbe: &corev1.Probe{PeriodSeconds: c.period}}}
		f := shutdownFinding("coredns", containers, ".:53 {\n"+c.health+"\n}")
		if f.OK != c.ok || !c.ok && !strings.Contains(f.Remedy, "lameduck 25s") {
			t.Errorf("%s: %+v", name, f)
		}
	}
}
