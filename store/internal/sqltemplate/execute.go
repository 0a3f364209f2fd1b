package sqltemplate

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"text/template/parse"
)

// scope is the state of an execution within one list of nodes.
type scope struct {
	template  *Template
	out       *strings.Builder
	dot       any
	variables map[string]*any // pointers, so that an assignment reaches the scope that declared the variable
}

func (t *Template) execute(dot any) (string, error) {
	root := t.Root()
	if root == nil {
		return "", errors.New("it is not defined")
	}
	s := scope{template: t, out: &strings.Builder{}, dot: dot, variables: map[string]*any{"$": &dot}}
	err := s.writeList(root)
	return s.out.String(), err
}

// inner returns a scope whose declarations are invisible to s.
func (s scope) inner() scope {
	s.variables = maps.Clone(s.variables)
	return s
}

func (s scope) writeList(list *parse.ListNode) error {
	if list == nil {
		return nil
	}
	for _, node := range list.Nodes {
		if err := s.write(node); err != nil {
			return err
		}
	}
	return nil
}

func (s scope) write(node parse.Node) error {
	switch n := node.(type) {
	case *parse.TextNode:
		s.out.Write(n.Text)
		return nil
	case *parse.ActionNode:
		return s.writeAction(n.Pipe)
	case *parse.IfNode:
		return s.writeIf(n)
	case *parse.RangeNode:
		return s.writeRange(n)
	case *parse.TemplateNode:
		return s.writeBlock(n)
	}
	return unsupported(node)
}

// writeAction prints a value, or stores it in a variable.
func (s scope) writeAction(pipe *parse.PipeNode) error {
	value, err := s.evaluatePipe(pipe)
	if err != nil {
		return err
	}
	if len(pipe.Decl) == 0 {
		fmt.Fprint(s.out, value)
		return nil
	}
	name := pipe.Decl[0].Ident[0]
	if !pipe.IsAssign {
		s.variables[name] = &value
		return nil
	}
	if s.variables[name] == nil {
		return fmt.Errorf("%s is not declared", name)
	}
	*s.variables[name] = value
	return nil
}

func (s scope) writeIf(n *parse.IfNode) error {
	condition, err := s.evaluate(n.Pipe)
	if err != nil {
		return err
	}
	if isTrue(condition) {
		return s.inner().writeList(n.List)
	}
	return s.inner().writeList(n.ElseList)
}

func (s scope) writeRange(n *parse.RangeNode) error {
	value, err := s.evaluatePipe(n.Pipe)
	if err != nil {
		return err
	}
	items, ok := asList(value)
	if !ok || n.Pipe.IsAssign || n.ElseList != nil {
		return unsupported(n)
	}
	for i, item := range items {
		body := s.inner()
		body.dot = item
		// One variable gets the item. Two get the index and the item.
		declared := []any{i, item}[2-len(n.Pipe.Decl):]
		for at, variable := range n.Pipe.Decl {
			body.variables[variable.Ident[0]] = &declared[at]
		}
		if err := body.writeList(n.List); err != nil {
			return err
		}
	}
	return nil
}

func (s scope) writeBlock(n *parse.TemplateNode) error {
	if n.Pipe == nil {
		return unsupported(n)
	}
	dot, err := s.evaluate(n.Pipe)
	if err != nil {
		return err
	}
	text, err := s.template.Lookup(n.Name).execute(dot)
	if err != nil {
		return fmt.Errorf("block %s: %w", n.Name, err)
	}
	s.out.WriteString(text)
	return nil
}

// evaluatePipe returns the value of a pipe. The caller handles the variables that it declares.
func (s scope) evaluatePipe(pipe *parse.PipeNode) (any, error) {
	if len(pipe.Cmds) != 1 {
		return nil, unsupported(pipe)
	}
	words := pipe.Cmds[0].Args
	name, isCall := words[0].(*parse.IdentifierNode)
	if !isCall {
		if len(words) > 1 {
			return nil, unsupported(pipe)
		}
		return s.evaluate(words[0])
	}
	var args []any
	for _, word := range words[1:] {
		arg, err := s.evaluate(word)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	result, ok := call(s.template.functions[name.Ident], args)
	if !ok {
		return nil, fmt.Errorf("%s: the function does not take these arguments", pipe)
	}
	return result, nil
}

func (s scope) evaluate(node parse.Node) (any, error) {
	switch n := node.(type) {
	case *parse.DotNode:
		return s.dot, nil
	case *parse.StringNode:
		return n.Text, nil
	case *parse.NumberNode:
		if n.IsInt {
			return int(n.Int64), nil
		}
	case *parse.FieldNode:
		return field(s.dot, n.Ident)
	case *parse.VariableNode:
		if variable := s.variables[n.Ident[0]]; variable != nil {
			return field(*variable, n.Ident[1:])
		}
	case *parse.ChainNode:
		value, err := s.evaluate(n.Node)
		if err != nil {
			return nil, err
		}
		return field(value, n.Field)
	case *parse.PipeNode:
		if len(n.Decl) == 0 {
			return s.evaluatePipe(n)
		}
	}
	return nil, unsupported(node)
}

// field follows a path of names through nested Values.
func field(value any, path []string) (any, error) {
	for _, name := range path {
		values, _ := value.(Values)
		value = values[name]
		if value == nil {
			return nil, fmt.Errorf(".%s has no value", name)
		}
	}
	return value, nil
}

func unsupported(node parse.Node) error { return fmt.Errorf("%s is not supported", node) }
