package tenantlabels

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func fromEnv(fixed, copied string) (*Setting, error) {
	return FromEnv(func(name string) string { return map[string]string{FixedVariable: fixed, CopiedVariable: copied}[name] })
}

func TestABadSettingIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ fixed, copied, want string }{
		{"team", "", "want key=value"},
		{"team=two words", "", "want key=value"},
		{"", "two words", `"two words"`},
		{"kubernetes.io/service-name=web", "", "use another"},
		{"", "app.kubernetes.io/managed-by", "use another"},
		{"", strings.Repeat("team,", maxKeys+1), "32 labels each"},
	} {
		if _, err := fromEnv(c.fixed, c.copied); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestOnlyTheLabelsOfAnEarlierSettingAreRemoved(t *testing.T) {
	t.Parallel()
	service := &corev1.Service{}
	service.Labels = map[string]string{"theirs": "kept"}
	for _, step := range []struct {
		fixed string
		want  map[string]string
	}{
		{"team=shop,tier=", map[string]string{"theirs": "kept", "team": "shop", "tier": ""}},
		{"team=web", map[string]string{"theirs": "kept", "team": "web"}},
		{"", map[string]string{"theirs": "kept"}},
	} {
		setting, err := fromEnv(step.fixed, "")
		if err == nil {
			setting.Apply(service, nil)
		}
		if err != nil || !maps.Equal(service.Labels, step.want) || len(On(service)) != len(step.want)-1 {
			t.Errorf("%q: got %v, %v", step.fixed, service.ObjectMeta, err)
		}
	}
	if len(service.Annotations) > 0 {
		t.Errorf("the annotations %v are left", service.Annotations)
	}
}
