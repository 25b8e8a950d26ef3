package audit

import (
	"bytes"
	"encoding/json"
)

// Parse returns the records in a JSON log, in order. It skips all other lines.
func Parse(log []byte) []Record {
	var records []Record
	for line := range bytes.Lines(log) {
		var entry struct {
			Msg   string
			Audit *Record
		}
		if json.Unmarshal(line, &entry) == nil && entry.Msg == Message && entry.Audit != nil {
			records = append(records, *entry.Audit)
		}
	}
	return records
}
