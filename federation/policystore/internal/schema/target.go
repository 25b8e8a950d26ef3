package schema

import (
	"encoding/json"
	"strings"
)

// targetValues are most of a policy's bytes, and each cluster reads each policy: as we write
// them, they are cut out of the text. What is written otherwise, encoding/json reads.
type targetValues []targetValue

// UnmarshalJSON is called with valid JSON.
func (t *targetValues) UnmarshalJSON(data []byte) error {
	if plain, ok := plainTargets(string(data)); ok {
		*t = plain
		return nil
	}
	return json.Unmarshal(data, (*[]targetValue)(t))
}

// targetsKey begins a policy's own targets where keys are in order: in an earlier version's,
// no field comes before them.
const targetsKey = `,"targets":`

// withoutTargets takes the targets out of a policy's value, as we write it: with them gone
// encoding/json has little left to read. What remains is valid JSON exactly if data is. Not
// found is that data is returned as it is.
func withoutTargets(data []byte) (rest []byte, targets targetValues, found bool) {
	text := string(data)
	from := strings.Index(text, targetsKey) + len(targetsKey)
	to := strings.LastIndexByte(text, ']') + 1
	if from < len(targetsKey) || to <= from || !lastField(text[to:]) {
		return data, nil, false
	}
	if targets, found = plainTargets(text[from:to]); !found {
		return data, nil, false
	}
	rest = make([]byte, 0, from+len("[]")+len(text)-to)
	rest = append(append(rest, text[:from]...), "[]"...)
	return append(rest, text[to:]...), targets, true
}

// lastField says whether text is the one field after a policy's targets, and the end.
func lastField(text string) bool {
	text, ok := strings.CutPrefix(text, `,"undo":`)
	number, closed := strings.CutSuffix(text, "}")
	return ok && closed && number != "" && strings.Trim(number, "0123456789") == ""
}

// plainTargets reads [{"namespace":"a","name":"b"},…]; false is that text is not quite that.
func plainTargets(text string) (out targetValues, ok bool) {
	if text == "[]" {
		return targetValues{}, true
	}
	out = make(targetValues, 0, strings.Count(text, "{"))
	for opening := `[{"namespace":"`; len(out) == 0 || text != "]"; opening = `,{"namespace":"` {
		var one targetValue
		if one.Namespace, text, ok = plainString(text, opening); !ok {
			return nil, false
		}
		if one.Name, text, ok = plainString(text, `,"name":"`); !ok {
			return nil, false
		}
		if text, ok = strings.CutPrefix(text, "}"); !ok {
			return nil, false
		}
		out = append(out, one)
	}
	return out, true
}

// plainString is what stands between opening and the next quotation mark, and what comes
// after that; false if there is anything that JSON writes otherwise than it is.
func plainString(text, opening string) (value, after string, ok bool) {
	text, ok = strings.CutPrefix(text, opening)
	if !ok {
		return "", "", false
	}
	for i := range len(text) {
		switch c := text[i]; {
		case c == '"':
			return text[:i], text[i+1:], true
		case c == '\\' || c < ' ' || c > '~':
			return "", "", false
		}
	}
	return "", "", false
}
