// Package corefile finds the server blocks of a CoreDNS configuration, and adds and
// removes one without touching a byte of the rest.
//
// It uses CoreDNS's own lexer but not its parser, which would resolve imports and
// environment variables on this machine instead of in the server's pod. What the
// plugins mean is left to the caller. Values are immutable; any goroutine.
//
// Invariants:
//  1. Parse refuses a text after which another block could not safely follow.
//  2. Removing an appended block gives back the original text.
package corefile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coredns/caddy/caddyfile"
)

// File is a parsed Corefile, or a file of server blocks that one imports.
type File struct {
	// Blocks are the server blocks and snippets, in order.
	Blocks []Block
	// Imports are the patterns of the imports outside any block.
	Imports []string

	lines []string // each with its line feed
}

// Block is a server block or a snippet.
type Block struct {
	// Keys are the words before the brace, such as ".:53", without commas.
	Keys []string
	// Directives are the lines directly in the block, as words.
	Directives [][]string
	// Line is where the block begins, counted from 1.
	Line int

	last int // the line of its closing brace
}

// Directive returns the arguments of the block's first directive of that name.
func (b Block) Directive(name string) (args []string, found bool) {
	for _, words := range b.Directives {
		if words[0] == name {
			return words[1:], true
		}
	}
	return nil, false
}

// line is the words of one line, without its comment.
type line struct {
	number int
	words  []string
}

func lex(text string) []line {
	var out []line
	for d := caddyfile.NewDispenser("Corefile", strings.NewReader(text)); d.Next(); {
		if len(out) == 0 || out[len(out)-1].number != d.Line() {
			out = append(out, line{number: d.Line()})
		}
		last := &out[len(out)-1]
		last.words = append(last.words, d.Val())
	}
	return out
}

// Words returns all words of a text that are not in a comment.
func Words(text string) []string {
	var out []string
	for _, l := range lex(text) {
		out = append(out, l.words...)
	}
	return out
}

// Parse reads the structure of a text. Errors name the line.
func Parse(text string) (File, error) {
	f := File{lines: slices.Collect(strings.Lines(text))}
	for rest := lex(text); len(rest) > 0; {
		if first := rest[0]; first.words[0] == "import" {
			if len(first.words) != 2 {
				return File{}, fmt.Errorf("line %d: import takes one argument", first.number)
			}
			f.Imports, rest = append(f.Imports, first.words[1]), rest[1:]
			continue
		}
		b := Block{Line: rest[0].number}
		var err error
		if rest, err = b.readKeys(rest); err == nil {
			rest, err = b.readBody(rest)
		}
		if err != nil {
			return File{}, fmt.Errorf("line %d: %w", b.Line, err)
		}
		f.Blocks = append(f.Blocks, b)
	}
	return f, nil
}

// readKeys reads up to the opening brace and returns what follows it.
func (b *Block) readKeys(lines []line) ([]line, error) {
	continued := true
	for i, l := range lines {
		if !continued && l.words[0] != "{" {
			break
		}
		for j, word := range l.words {
			switch {
			case word == "}", word == "{" && len(b.Keys) == 0:
				return nil, fmt.Errorf("%q belongs to no server block", word)
			case word == "{" && j < len(l.words)-1:
				return nil, errors.New("the server block goes on in the line of its opening brace")
			case word == "{":
				return lines[i+1:], nil
			}
			b.Keys = append(b.Keys, strings.TrimSuffix(word, ","))
			continued = strings.HasSuffix(word, ",")
		}
	}
	return nil, errors.New("the server block has no opening brace")
}

// readBody reads up to the closing brace and returns what follows it.
func (b *Block) readBody(lines []line) ([]line, error) {
	depth := 1
	for i, l := range lines {
		if depth == 1 && l.words[0] != "}" {
			b.Directives = append(b.Directives, l.words)
		}
		for j, word := range l.words {
			switch word {
			case "{":
				depth++
			case "}":
				depth--
			}
			if depth > 0 {
				continue
			}
			if j < len(l.words)-1 {
				return nil, errors.New("more follows in the line of the server block's closing brace")
			}
			b.last = l.number
			return lines[i+1:], nil
		}
	}
	return nil, errors.New("the server block has no closing brace")
}

// Text returns the lines of one of the file's blocks, comments included.
func (f File) Text(b Block) string { return strings.Join(f.lines[b.Line-1:b.last], "") }

// Append returns the file's text with a block, given without a final line feed, at its end.
func (f File) Append(block string) (string, error) {
	text := strings.Join(f.lines, "")
	if text == "" || strings.HasSuffix(text, "\n") {
		text += block + "\n"
	} else {
		text += "\n" + block
	}
	if after, err := Parse(text); err != nil || len(after.Blocks) != len(f.Blocks)+1 {
		return "", errors.New("it ends within a quoted string")
	}
	return text, nil
}

// Replace returns the file's text with another block, given without a final line feed, in place of b.
func (f File) Replace(b Block, block string) string {
	if strings.HasSuffix(f.Text(b), "\n") {
		block += "\n"
	}
	return strings.Join(f.lines[:b.Line-1], "") + block + strings.Join(f.lines[b.last:], "")
}

// Remove returns the file's text without one of its blocks.
func (f File) Remove(b Block) string {
	before := strings.Join(f.lines[:b.Line-1], "")
	if !strings.HasSuffix(f.Text(b), "\n") {
		return strings.TrimSuffix(before, "\n")
	}
	return before + strings.Join(f.lines[b.last:], "")
}
