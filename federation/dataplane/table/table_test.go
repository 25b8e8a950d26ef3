package table

import (
	"reflect"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

// A field that nobody compares would never reach the gateways.
func TestRoutesThatDifferInAnyFieldMakeAnotherTable(t *testing.T) {
	port := federation.ServicePort{Port: 80}
	table := func(r Route) *Table { return &Table{Routes: map[federation.ServicePort]Route{port: r}} }
	if !table(Route{}).Same(table(Route{})) {
		t.Error("equal tables differ")
	}
	for i := range reflect.TypeFor[Route]().NumField() {
		var r Route
		field := reflect.ValueOf(&r).Elem().Field(i)
		switch field.Kind() {
		case reflect.Slice:
			field.Set(reflect.MakeSlice(field.Type(), 1, 1))
		case reflect.String:
			field.SetString("x")
		case reflect.Bool:
			field.SetBool(true)
		case reflect.Struct:
			field.Set(reflect.ValueOf(Route{Port: port, HTTP: federation.HTTPPolicy{Timeout: 1}, Fence: Fence{On: true}, Degraded: federation.DegradedPolicy{Off: true}}).Field(i))
		default:
			field.Set(reflect.ValueOf(1).Convert(field.Type()))
		}
		if table(r).Same(table(Route{})) {
			t.Errorf("%s makes no difference", reflect.TypeFor[Route]().Field(i).Name)
		}
	}
}
