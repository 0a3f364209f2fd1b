// Package sqltemplate fills in SQL files that are written in the syntax of text/template.
//
// text/template finds methods by name at run time. In a program that uses it, the linker must keep
// the exported methods of all types, which adds megabytes to every application. So this package
// uses only its parser, and supports what the SQL files need:
//
//   - values of the types string, int, bool, Values, and slices of string, int and Values
//   - if, else, range, block, template and variables
//   - the functions in functions.go, and those given to Parse
//
// Anything else is an error, and so is a name without a value.
package sqltemplate

import (
	"fmt"
	"maps"
	"text/template/parse"
)

// Values are what a template reads as {{.Name}}.
type Values = map[string]any

// Template is a parsed text. It is safe for concurrent use.
type Template struct {
	name      string
	trees     map[string]*parse.Tree // the text and its blocks, by name
	functions map[string]any
}

// Parse parses a text. more holds additional functions of the type func(string) string or
// func(string) []string.
func Parse(name, text string, more map[string]any) (*Template, error) {
	functions := map[string]any{}
	maps.Copy(functions, builtins)
	maps.Copy(functions, more)
	trees, err := parse.Parse(name, text, "", "", functions)
	if err != nil {
		return nil, err
	}
	return &Template{name: name, trees: trees, functions: functions}, nil
}

// Lookup returns a block as a template of its own. If the block is missing, Execute fails.
func (t *Template) Lookup(name string) *Template {
	return &Template{name: name, trees: t.trees, functions: t.functions}
}

// Root returns the parsed text, or nil for a missing block.
func (t *Template) Root() *parse.ListNode {
	tree := t.trees[t.name]
	if tree == nil {
		return nil
	}
	return tree.Root
}

// Execute returns the text with the values filled in. It does not quote them.
func (t *Template) Execute(values Values) (string, error) {
	text, err := t.execute(values)
	if err != nil {
		return "", fmt.Errorf("template %s: %w", t.name, err)
	}
	return text, nil
}
