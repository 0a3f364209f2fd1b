package sqltemplate

import "slices"

// builtin is a function with the meaning that it has in text/template. ok is false if the
// arguments do not fit.
type builtin = func(args []any) (result any, ok bool)

var builtins = map[string]any{"eq": equal, "gt": greater, "index": index, "len": length, "not": not}

func call(function any, args []any) (result any, ok bool) {
	if f, isBuiltin := function.(builtin); isBuiltin {
		return f(args)
	}
	if len(args) != 1 {
		return nil, false
	}
	text, ok := args[0].(string)
	if !ok {
		return nil, false
	}
	switch f := function.(type) {
	case func(string) string:
		return f(text), true
	case func(string) []string:
		return f(text), true
	}
	return nil, false
}

// equal reports whether the first argument equals any of the others.
func equal(args []any) (any, bool) {
	if len(args) < 2 || !(allAre[string](args) || allAre[int](args)) {
		return nil, false
	}
	return slices.Contains(args[1:], args[0]), true
}

func greater(args []any) (any, bool) {
	if len(args) != 2 || !allAre[int](args) {
		return nil, false
	}
	return args[0].(int) > args[1].(int), true
}

func index(args []any) (any, bool) {
	if len(args) != 2 {
		return nil, false
	}
	items, _ := asList(args[0])
	i, ok := args[1].(int)
	if !ok || i < 0 || i >= len(items) {
		return nil, false
	}
	return items[i], true
}

func length(args []any) (any, bool) {
	if len(args) != 1 {
		return nil, false
	}
	items, ok := asList(args[0])
	return len(items), ok
}

func not(args []any) (any, bool) {
	if len(args) != 1 {
		return nil, false
	}
	return !isTrue(args[0]), true
}

// isTrue reports whether a value is neither zero nor empty.
func isTrue(value any) bool {
	switch v := value.(type) {
	case bool:
		return v
	case int:
		return v != 0
	case string:
		return v != ""
	case Values:
		return len(v) > 0
	}
	items, _ := asList(value)
	return len(items) > 0
}

func allAre[T any](values []any) bool {
	for _, value := range values {
		if _, ok := value.(T); !ok {
			return false
		}
	}
	return true
}

func asList(value any) (items []any, ok bool) {
	switch v := value.(type) {
	case []string:
		return boxed(v), true
	case []int:
		return boxed(v), true
	case []Values:
		return boxed(v), true
	}
	return nil, false
}

func boxed[T any](values []T) []any {
	items := make([]any, len(values))
	for i, value := range values {
		items[i] = value
	}
	return items
}
