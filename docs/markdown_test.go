package docs_test

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

// page is what the checks need of one Markdown file.
type page struct {
	links   []string        // destinations of links and images, as written
	anchors map[string]bool // fragments that GitHub resolves on this page
	code    []string        // code spans, and lines of code blocks
}

var (
	htmlLink   = regexp.MustCompile(`\s(?:href|src|srcset)="([^"]+)"`)
	htmlAnchor = regexp.MustCompile(`\s(?:id|name)="([^"]+)"`)
	notInSlug  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

func parsePage(source []byte) (*page, error) {
	p := &page{anchors: map[string]bool{}}
	root := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	err := ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if entering {
			p.add(node, source)
		}
		return ast.WalkContinue, nil
	})
	return p, err
}

func (p *page) add(node ast.Node, source []byte) {
	switch n := node.(type) {
	case *ast.Link:
		p.links = append(p.links, n.Destination.Value(source))
	case *ast.Image:
		p.links = append(p.links, n.Destination.Value(source))
	case *ast.Heading:
		p.addHeading(plainText(n, source))
	case *ast.CodeSpan:
		p.code = append(p.code, plainText(n, source))
	case *ast.CodeBlock:
		p.code = append(p.code, strings.Split(n.Value.Str(source), "\n")...)
	case *ast.HTMLBlock:
		p.addHTML(n.Value.Bytes(source))
	case *ast.RawHTML:
		p.addHTML(n.Value.Bytes(source))
	}
}

// addHeading names the anchor as GitHub does: a repeated heading gets -1, -2 and so on.
func (p *page) addHeading(title string) {
	slug := strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
	anchor := slug
	for i := 1; p.anchors[anchor]; i++ {
		anchor = fmt.Sprintf("%s-%d", slug, i)
	}
	p.anchors[anchor] = true
}

func (p *page) addHTML(html []byte) {
	for _, match := range htmlLink.FindAllSubmatch(html, -1) {
		p.links = append(p.links, string(match[1]))
	}
	for _, match := range htmlAnchor.FindAllSubmatch(html, -1) {
		p.anchors[string(match[1])] = true
	}
}

// plainText is the text of a node without its markup, on one line.
func plainText(node ast.Node, source []byte) string {
	switch n := node.(type) {
	case *ast.Text:
		return n.Value.Value(source)
	case *ast.CodeSpan:
		return strings.ReplaceAll(n.Value.Value(source), "\n", " ")
	}
	var out strings.Builder
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		out.WriteString(plainText(child, source))
	}
	return out.String()
}
