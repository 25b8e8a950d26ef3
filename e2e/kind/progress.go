package kind

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Progress is the list of tests that have passed. It is kept in a file, so that a
// second run can go on with the test that failed.
type Progress struct {
	file   string
	passed []string
}

// OpenProgress reads the list if resume is set, and else begins an empty one.
func OpenProgress(file string, resume bool) (*Progress, error) {
	p := &Progress{file: file}
	if !resume {
		return p, p.write()
	}
	text, err := os.ReadFile(p.file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	p.passed = strings.Fields(string(text))
	return p, nil
}

// Passed reports whether a test is on the list.
func (p *Progress) Passed(test string) bool { return slices.Contains(p.passed, test) }

// Pass puts a test on the list.
func (p *Progress) Pass(test string) error {
	p.passed = append(p.passed, test)
	return p.write()
}

// Forget takes a test off the list.
func (p *Progress) Forget(test string) error {
	p.passed = slices.DeleteFunc(p.passed, func(name string) bool { return name == test })
	return p.write()
}

func (p *Progress) write() error {
	return os.WriteFile(p.file, []byte(strings.Join(p.passed, "\n")+"\n"), 0o600)
}
