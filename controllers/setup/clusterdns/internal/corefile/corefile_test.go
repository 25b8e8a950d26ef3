package corefile

import (
	"strings"
	"testing"

	"github.com/coredns/caddy/caddyfile"
	"github.com/google/go-cmp/cmp"
)

const added = "added.example:53 {\n    forward . 192.0.2.1\n}"

var understood = []string{
	"",
	"# only a comment",
	". {\n    errors\n}",
	".:53 {\r\n    errors\r\n}\r\n",
	"a.example,\nb.example\n{\n    errors # not a brace: }\n}\n\n# the end\n",
	"(common) {\n    errors\n}\n.:53 {\n    import common\n    template IN A {\n        answer \"{{ .Name }} 60\n IN A 192.0.2.1\"\n    }\n}\n",
	".:53 {\n    log . {combined}\n}\nimport custom/*.server",
}

func TestParseFindsBlocksDirectivesAndImports(t *testing.T) {
	const block = "a.example, b.example:53 { # two zones\n    forward . 192.0.2.1 {\n        policy sequential\n    }\n    cache 30\n}\n"
	f, err := Parse("import custom/*.server\n\n" + block + "# after\n")
	if err != nil || len(f.Blocks) != 1 {
		t.Fatalf("%+v, %v", f, err)
	}
	want := Block{Keys: []string{"a.example", "b.example:53"}, Directives: [][]string{{"forward", ".", "192.0.2.1", "{"}, {"cache", "30"}}, Line: 3, last: 8}
	if diff := cmp.Diff(want, f.Blocks[0], cmp.AllowUnexported(Block{})); diff != "" {
		t.Error(diff)
	}
	if got := f.Text(f.Blocks[0]); got != block || !cmp.Equal(f.Imports, []string{"custom/*.server"}) {
		t.Errorf("text %q, imports %q", got, f.Imports)
	}
}

func TestParseRefusesWhatWouldSwallowAnotherBlock(t *testing.T) {
	for text, want := range map[string]string{
		".:53\nerrors\nforward . 192.0.2.1\n":            "line 1: the server block has no opening brace",
		".:53\nforward . 192.0.2.1 {\n  prefer_udp\n}\n": "line 1: the server block has no opening brace",
		"a {\n}\n.:53 {\n  health {\n  lameduck 5s\n}\n": "line 3: the server block has no closing brace",
		".:53 {\n}\n}\n":                    `line 3: "}" belongs to no server block`,
		".:53 { errors }\n":                 "goes on in the line of its opening brace",
		"a {\n} b {\n}\n":                   "more follows in the line",
		".:53 {\n  log \"never closed\n}\n": "no closing brace",
		"import a b\n":                      "import takes one argument",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestCoreDNSReadsTheAppendedBlockAsOneMore(t *testing.T) {
	for _, text := range understood {
		f, err := Parse(text)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		longer, err := f.Append(added)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		before, err := caddyfile.Parse("Corefile", strings.NewReader(text), nil)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		after, err := caddyfile.Parse("Corefile", strings.NewReader(longer), nil)
		if err != nil || len(after) != len(before)+1 || !cmp.Equal(after[len(before)].Keys, []string{"added.example:53"}) {
			t.Errorf("%q: read as %+v, %v", longer, after, err)
		}
	}
}

// Invariant 2.
func FuzzRemoveUndoesAppend(f *testing.F) {
	for _, text := range append(understood, "a {\n}\n\"") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Parse(text)
		if err != nil {
			return
		}
		longer, err := file.Append(added)
		if err != nil {
			return
		}
		if file, err = Parse(longer); err != nil {
			t.Fatal(err)
		}
		last := file.Blocks[len(file.Blocks)-1]
		if got := file.Remove(last); got != text {
			t.Errorf("%q came back as %q", text, got)
		}
		if got := file.Replace(last, added); got != longer {
			t.Errorf("replacing the block by itself made %q of %q", got, longer)
		}
	})
}
