package gitops_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"cel.dev/cel-go/cel"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// health is in Argo CD's words.
type health string

const (
	healthy     health = "Healthy"
	progressing health = "Progressing"
	suspended   health = "Suspended"
	degraded    health = "Degraded"
)

// checks are the YAML blocks of the page.
type checks struct {
	Data map[string]string
	Spec struct {
		Wait             bool
		HealthCheckExprs []struct{ APIVersion, Kind, Current, Failed string }
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func reference(name string) string {
	return string(must(os.ReadFile("../../../docs/reference/" + name)))
}

func readChecks(t *testing.T) (c checks) {
	t.Helper()
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(reference("gitops.md"), -1) {
		if strings.HasPrefix(block[1], "# values.yaml") {
			continue
		}
		if err := yaml.UnmarshalStrict([]byte(block[1]), &c); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// argo runs the script without the string library, as Argo CD does by default.
func (c checks) argo(t *testing.T, o *unstructured.Unstructured) health {
	t.Helper()
	l := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer l.Close()
	lua.OpenBase(l)
	l.SetGlobal("obj", toLua(l, o.Object))
	if err := l.DoString(c.Data["resource.customizations.health."+o.GroupVersionKind().Group+"_"+o.GetKind()]); err != nil {
		t.Fatal(err)
	}
	if lua.LVAsString(l.GetField(l.Get(-1), "message")) == "" {
		t.Error("Argo CD gets no message")
	}
	return health(l.GetField(l.Get(-1), "status").String())
}

func toLua(l *lua.LState, value any) lua.LValue {
	table := l.NewTable()
	switch value := value.(type) {
	case string:
		return lua.LString(value)
	case int64:
		return lua.LNumber(value)
	case []any:
		for _, item := range value {
			table.Append(toLua(l, item))
		}
	case map[string]any:
		for key, item := range value {
			table.RawSetString(key, toLua(l, item))
		}
	default:
		return lua.LNil
	}
	return table
}

// flux evaluates the expressions in Flux's order. Flux waits if one names a missing field, which
// only an object without conditions may cause.
func (c checks) flux(t *testing.T, o *unstructured.Unstructured) health {
	t.Helper()
	env := must(cel.NewEnv(cel.HomogeneousAggregateLiterals(), cel.CrossTypeNumericComparisons(true)))
	holds := func(expression string) bool {
		ast, issues := env.Parse(expression)
		if issues.Err() != nil {
			t.Fatal(issues.Err())
		}
		result, _, err := must(env.Program(ast, cel.EvalOptions(cel.OptOptimize))).Eval(o.Object)
		if err != nil && (o.Object["status"] != nil || !strings.Contains(err.Error(), "no such attribute")) {
			t.Fatalf("%s: %v", expression, err)
		}
		return err == nil && result.Value().(bool)
	}
	for _, e := range c.Spec.HealthCheckExprs {
		switch {
		case e.APIVersion != o.GetAPIVersion() || e.Kind != o.GetKind():
		case holds(e.Failed):
			return degraded
		case holds(e.Current):
			return healthy
		default:
			return progressing
		}
	}
	t.Fatal("Flux has no check for", o.GroupVersionKind())
	return ""
}
