package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/text/clean"
)

// file reads the YAML tree of one file. It reads nodes and not structs. So every problem
// has a line and a column, and one problem does not hide the next.
type file struct {
	*reader
	name   string
	lookup func(variable string) (string, bool)
}

// field is one possible key of a mapping. Either scalar or node is set.
type field struct {
	key    string
	scalar func(value)
	node   func(n *yaml.Node, setting string)
}

// parse returns the root of the document. It returns nil if the file is empty or broken. It
// reports a broken file.
func (f *file) parse(data []byte) *yaml.Node {
	if at := invalid(data); at >= 0 {
		before := data[:at]
		f.problems.add(origin{
			file:   f.name,
			line:   1 + bytes.Count(before, []byte("\n")),
			column: at - bytes.LastIndexByte(before, '\n'),
		}, "", "is not text", "save the file as UTF-8, not UTF-16, without control characters")
		return nil
	}
	loader, err := yaml.NewLoader(bytes.NewReader(data))
	if err != nil {
		f.problems.add(origin{file: f.name}, "", "cannot be read as YAML", "")
		return nil
	}
	var document, second yaml.Node
	if err := loader.Load(&document); err != nil {
		f.syntax(err, data)
		return nil
	}
	if err := loader.Load(&second); err == nil {
		f.problems.add(f.at(&second), "", "starts a second document", "keep one document: remove the line with ---")
	} else {
		f.syntax(err, data)
	}
	if document.Kind != yaml.DocumentNode || len(document.Content) == 0 {
		return nil
	}
	root := document.Content[0]
	if root.ShortTag() == "!!null" {
		return nil
	}
	if expanded(root, map[*yaml.Node]int{}) > mostExpanded {
		f.problems.add(origin{file: f.name}, "", "is larger than "+ByteSize(mostExpanded).String()+" with its aliases written out",
			"replace long lists of topics by patterns such as \"billing.*\", or use fewer aliases")
		return nil
	}
	return root
}

// mostExpanded limits the memory that a small file can take through aliases. Each value counts
// with its length and valueSize.
const mostExpanded, valueSize = 256 << 20, 16

// expanded returns the size of n with its aliases written out, but at most mostExpanded + 1. known
// has the sizes of the anchors, so each node is visited once.
func expanded(n *yaml.Node, known map[*yaml.Node]int) int {
	if n.Kind == yaml.AliasNode {
		return known[n.Alias] // an anchor comes before its aliases; 0 within the anchor itself
	}
	size := valueSize + len(n.Value)
	for _, child := range n.Content {
		size = min(size+expanded(child, known), mostExpanded+1)
	}
	if n.Anchor != "" {
		known[n] = size
	}
	return size
}

// invalid returns the index of the first byte that is not printable UTF-8, or -1. U+FFFD at the very
// end is what remains of a UTF-16 character that was cut off.
func invalid(data []byte) int {
	for i := 0; i < len(data); {
		r, size := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && (size <= 1 || i+size == len(data)) || r < ' ' && r != '\n' && r != '\r' && r != '\t' || r == 0x7f {
			return i
		}
		i += size
	}
	return -1
}

const syntaxAdvice = "indent with spaces, not tabs, and put a value in quotes if it starts with *, @, ` or %, or contains \": \""

var quoted = regexp.MustCompile(`'[^']*'|"[^"]*"`)

func (f *file) syntax(err error, data []byte) {
	if errors.Is(err, io.EOF) {
		return
	}
	if i := bytes.IndexFunc(data, falseBlank); i >= 0 {
		r, _ := utf8.DecodeRune(data[i:])
		before := data[:i]
		at := origin{file: f.name, line: 1 + bytes.Count(before, []byte("\n")), column: utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1}
		f.problems.add(at, "", "YAML syntax: "+blankName(r), "replace it with a normal space")
		return
	}
	at, what := origin{file: f.name}, "cannot be read"
	if bad, ok := errors.AsType[*yaml.LoadError](err); ok {
		mark := bad.Mark
		if mark.Line == 0 {
			mark = bad.ContextMark
		}
		at.line, at.column = mark.Line, max(mark.Column, 1)
		what = bad.Message
		// A quoted text may come from the file and so from a secret. But the parser itself
		// quotes single punctuation marks.
		what = quoted.ReplaceAllStringFunc(what, func(q string) string {
			if strings.ContainsAny(q, ",]}:-?<>%") && len(q) <= 5 {
				return q
			}
			return "…"
		})
		if strings.Contains(what, "unknown anchor") {
			what = "unknown anchor" // the name may have quotation marks of its own
		}
		if bad.ContextMsg != "" && bad.ContextMark.Line > 0 && bad.ContextMark.Line < at.line {
			what += " " + bad.ContextMsg + " that begins in line " + strconv.Itoa(bad.ContextMark.Line)
		}
	}
	mend := syntaxAdvice
	if m := unquotedCron.FindSubmatch(lineOf(data, at.line)); m != nil {
		what = "a cron expression that starts with " + string(m[1]) + " needs quotes"
		mend = `put it in quotes, as in cron: "*/5 * * * *" or cron: "@daily"`
	}
	f.problems.add(at, "", "YAML syntax: "+what, mend)
}

// lineOf returns the line with this number, which counts from 1, or nil.
func lineOf(data []byte, number int) []byte {
	for line := range bytes.Lines(data) {
		if number--; number == 0 {
			return line
		}
	}
	return nil
}

// falseBlank reports characters that look like a blank or are invisible, but that YAML does
// not accept as a blank. Texts copied from web pages and chats contain them.
func falseBlank(r rune) bool {
	return r > 0x7f && clean.Trim(string(r)) == ""
}

func blankName(r rune) string {
	if r == '\u00a0' {
		return "there is a no-break space (U+00A0) instead of a normal space"
	}
	return fmt.Sprintf("there is an invisible character (%U)", r)
}

func (f *file) at(n *yaml.Node) origin {
	return origin{file: f.name, line: n.Line, column: n.Column}
}

// resolve follows aliases. YAML allows them for whole values.
func resolve(n *yaml.Node) *yaml.Node {
	for n.Kind == yaml.AliasNode && n.Alias != nil {
		n = n.Alias
	}
	return n
}

// mapping reads the keys of n. fields lists the keys that are allowed. path is the setting
// of the mapping itself. It is empty for the whole file.
func (f *file) mapping(n *yaml.Node, path string, fields []field) {
	m := resolve(n)
	if m.Kind != yaml.MappingNode {
		word := tagWords[m.ShortTag()]
		if word == "" {
			word = "something else"
		}
		f.problems.add(f.at(n), path, "is "+word+", but must be a mapping", "write lines such as \""+fields[0].key+": …\" under it")
		return
	}
	names := make([]string, len(fields))
	for i := range fields {
		names[i] = fields[i].key
	}
	first := make(map[string]int)
	for i := 0; i+1 < len(m.Content) && !f.problems.full(); i += 2 {
		key, val := resolve(m.Content[i]), m.Content[i+1]
		at := f.at(m.Content[i])
		if key.Kind != yaml.ScalarNode {
			f.problems.add(at, path, "a key is not a plain word", didYouMean("", names))
			continue
		}
		setting := join(path, key.Value)
		if line, seen := first[key.Value]; seen {
			f.problems.add(at, Redact(setting), "appears twice", "remove this one or the one in line "+strconv.Itoa(line))
			continue
		}
		first[key.Value] = at.line
		known := false
		for _, fd := range fields {
			if fd.key != key.Value {
				continue
			}
			known = true
			if fd.scalar != nil {
				fd.scalar(f.scalar(val, setting))
			} else {
				fd.node(val, setting)
			}
		}
		if !known && key.Value == "<<" {
			f.problems.add(at, path, "merge keys (<<) are not supported", "write the settings out, or use an alias for a whole value")
		} else if i := strings.IndexFunc(key.Value, falseBlank); !known && i >= 0 {
			r, _ := utf8.DecodeRuneInString(key.Value[i:])
			f.problems.add(at, path, blankName(r), "replace it with a normal space")
		} else if !known {
			f.problems.add(at, path, "unknown setting "+quote(key.Value), didYouMean(key.Value, names))
		}
	}
}

// sequence calls read for each entry of n. setting then includes the entry's index.
func (f *file) sequence(n *yaml.Node, setting, example string, read func(n *yaml.Node, setting string)) {
	s := resolve(n)
	if s.Kind != yaml.SequenceNode {
		word := tagWords[s.ShortTag()]
		if word == "" {
			word = "something else"
		}
		f.problems.add(f.at(n), setting, "is "+word+", but must be a list", "write "+example)
		return
	}
	if len(s.Content) == 0 {
		f.problems.add(f.at(n), setting, "is an empty list", "write "+example)
	}
	for i := 0; i < len(s.Content) && !f.problems.full(); i++ {
		read(s.Content[i], setting+"["+strconv.Itoa(i)+"]")
	}
}

// scalar reads one value and replaces its variables. This happens after the YAML was
// parsed. So the value of a variable is always plain text, whatever characters it contains.
func (f *file) scalar(n *yaml.Node, setting string) value {
	s := resolve(n)
	v := value{at: f.at(n), setting: setting, tag: s.ShortTag()}
	if s.Kind != yaml.ScalarNode {
		return v
	}
	// After a false blank, YAML takes a comment or quotation marks for a part of the value.
	if i := strings.IndexAny(s.Value, `#"'`); i > 0 && s.Style == 0 {
		if r, _ := utf8.DecodeLastRuneInString(s.Value[:i]); falseBlank(r) {
			f.problems.add(v.at, setting, blankName(r), "replace it with a normal space")
			v.broken = true
		}
	}
	text, used, problems := substitute(s.Value, func(name string) (string, bool) {
		text, ok := f.lookup(name)
		return clean.Trim(text), ok
	})
	for _, p := range problems {
		f.problems.add(v.at, setting, p[0], p[1])
		v.broken = true
	}
	v.text = clean.Trim(text)
	v.exact, _, _ = substitute(s.Value, f.lookup)
	if used {
		v.tag = "" // the setting decides about its type, as for POSTRIDER_* variables
		v.shown = clean.Trim(s.Value)
	} else {
		v.shown = v.text
	}
	return v
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// substitute replaces ${NAME} by the value of the variable, and $$ by $. A $ before any
// other character stays. It does not look for variables inside of values. It reports
// variables that are not set or badly written. used means that s contains a variable.
func substitute(s string, lookup func(string) (string, bool)) (out string, used bool, problems [][2]string) {
	var b strings.Builder
	for {
		i := strings.IndexByte(s, '$')
		if i < 0 || i == len(s)-1 {
			b.WriteString(s)
			return b.String(), used, problems
		}
		b.WriteString(s[:i])
		s = s[i+1:]
		switch s[0] {
		case '$':
			b.WriteByte('$')
			s = s[1:]
		case '{':
			end := strings.IndexByte(s, '}')
			if end < 0 {
				problems = append(problems, [2]string{"${ without its }", "write ${NAME}, or $${ for the characters themselves"})
				return b.String(), used, problems
			}
			name := s[1:end]
			s = s[end+1:]
			used = true
			if !variableName(name) {
				problems = append(problems, [2]string{
					"the text between ${ and } is not the name of a variable",
					"names have letters, digits and _, and there are no defaults or other operators"})
				continue
			}
			value, ok := lookup(name)
			if !ok {
				problems = append(problems, [2]string{
					fmt.Sprintf("the variable %s is not set", name),
					fmt.Sprintf("set it, or write $${%s} if the text itself is meant", name)})
			}
			b.WriteString(value)
		default:
			b.WriteByte('$')
		}
	}
}

func variableName(s string) bool {
	for i := range len(s) {
		c := s[i]
		letter := c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return s != ""
}
