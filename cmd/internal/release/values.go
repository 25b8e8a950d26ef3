package release

import (
	"fmt"
	"maps"
	"strings"

	chartutil "helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/cli/values"
	"helm.sh/helm/v4/pkg/getter"
)

// Values are chart values, as decoded from YAML. A path names a key as --set does: "store.size".
type Values map[string]any

// Overrides are the arguments of helm's flags --values, --set, --set-string and --set-json.
type Overrides struct {
	Files, Set, SetString, SetJSON []string
}

// Values reads the files, which must be local, and applies the settings in helm's order.
func (o Overrides) Values() (Values, error) {
	options := values.Options{ValueFiles: o.Files, Values: o.Set, StringValues: o.SetString, JSONValues: o.SetJSON}
	merged, err := options.MergeValues(getter.Providers{})
	if err != nil {
		return nil, fmt.Errorf("reading chart values: %w", err)
	}
	return merged, nil
}

// Get returns the value at path, or nil.
func (v Values) Get(path string) any {
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		return v[key]
	}
	return table(v[key]).Get(rest)
}

// Text returns the string at path, or "".
func (v Values) Text(path string) string {
	text, _ := v.Get(path).(string)
	return text
}

// Bool returns the boolean at path, or false.
func (v Values) Bool(path string) bool {
	on, _ := v.Get(path).(bool)
	return on
}

// Set sets the value at path. Lists must be of type []any, and tables map[string]any.
func (v Values) Set(path string, value any) {
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		v[key] = value
		return
	}
	below := Values{}
	maps.Copy(below, table(v[key])) // it may be shared with other Values
	below.Set(rest, value)
	v[key] = map[string]any(below)
}

// UnpinImages drops the tag and the digests, which would keep the images of another version running.
func (v Values) UnpinImages() {
	v.Set("image.tag", "")
	delete(table(v["image"]), "digests")
}

// With returns v overlaid with over. Tables are merged, and everything else is replaced.
func (v Values) With(over Values) Values {
	out := Values{}
	maps.Copy(out, v)
	for key, value := range over {
		if below := table(value); below != nil {
			value = map[string]any(table(out[key]).With(below))
		}
		out[key] = value
	}
	return out
}

// WithDefaults returns v overlaid on the defaults of the embedded chart.
func (v Values) WithDefaults() (Values, error) {
	c, err := embedded("dev")
	if err != nil {
		return nil, err
	}
	all, err := chartutil.CoalesceValues(c, v)
	if err != nil {
		return nil, fmt.Errorf("merging chart values: %w", err)
	}
	return Values(all), nil
}

func table(value any) Values {
	t, _ := value.(map[string]any)
	return t
}
