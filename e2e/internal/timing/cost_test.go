package timing

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestAChapterIsRecordedWithItsCost(t *testing.T) {
	path := filepath.Join(t.TempDir(), "times")
	t.Setenv(timesVariable, path)
	t.Run("a chapter", func(t *testing.T) {
		RecordCost(t)
		before, err := busySeconds()
		for now := before; err == nil && now < before+0.3; {
			now, err = busySeconds()
		}
	})
	line, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var (
		wall, cpu float64
		name      string
	)
	if _, err := fmt.Sscan(string(line), &wall, &cpu, &name); err != nil || cpu < 0.3 || name != t.Name()+"/a_chapter" {
		t.Errorf("the line is %q: %v", line, err)
	}
}
