package cli

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

func commandTree(more ...kong.Option) *kong.Application {
	return kong.Must(&cli{}, append(options(&process{Stdout: io.Discard, Stderr: io.Discard}, func(int) {}), more...)...).Model
}

func anchorOf(heading string) string {
	return "#" + strings.ReplaceAll(strings.ToLower(heading), " ", "-")
}

func titleOf(g *kong.Group) string { return strings.TrimSuffix(g.Title, ":") }

// usualFlags are those of commonFlags, which the introduction names once.
var usualFlags = map[string][]string{
	"connection": {"--config", "--db", "--db-file", "--databases-folder", "--schema"},
	"logging":    {"--log-format", "--log-level"},
}

func writeCommands(t *testing.T, page *markdown) {
	commands := commandTree().Leaves(true)
	page.block("`postrider COMMAND --help` prints the same text. See also [configuration](settings.md) and [exit codes](exit-codes.md).")
	page.block("Commands that open the outbox also take the [connection flags](#connection-flags) and the\n" +
		"[logging flags](#logging-flags). Only those that list `--direct-database` take it.")
	page.header("task", "command", "description")
	for _, c := range commands {
		if c.ClosestGroup() == nil || c.Help == "" {
			t.Fatalf("%s needs the struct tags group and help", c.FullPath())
		}
		page.row(titleOf(c.ClosestGroup()), fmt.Sprintf("[`%s`](%s)", c.Path(), anchorOf(c.FullPath())), escapeMarkdown(c.Help))
	}
	shared := make([][]*kong.Flag, len(helpGroups))
	for _, c := range commands {
		writeCommand(t, page, c)
		for _, f := range c.Flags {
			if i := groupRank(f); i >= 0 && !f.Hidden && !slices.ContainsFunc(shared[i], func(seen *kong.Flag) bool { return seen.Name == f.Name }) {
				shared[i] = append(shared[i], f)
			}
		}
	}
	for i, flags := range shared {
		if flags != nil {
			page.block("## %s", titleOf(&helpGroups[i]))
			writeOptions(t, page, nil, flags)
		}
	}
}

// writeCommand only names the flags that commands share, and links to their descriptions.
func writeCommand(t *testing.T, page *markdown, c *kong.Node) {
	page.block("## %s", c.FullPath())
	page.block("%s", escapeMarkdown(c.Help))
	page.block("```text\npostrider %s\n```", c.Summary())
	for paragraph := range strings.SplitSeq(c.Detail, "\n\n") {
		if strings.Contains("\n"+paragraph, "\n  ") {
			page.block("```text%s\n```", strings.ReplaceAll("\n"+paragraph, "\n  ", "\n"))
		} else if paragraph != "" {
			page.block("%s", escapeMarkdown(paragraph))
		}
	}
	var own []*kong.Flag
	shared := make([][]string, len(helpGroups))
	for _, f := range c.Flags {
		switch i := groupRank(f); {
		case f.Hidden:
		case i < 0:
			own = append(own, f)
		default:
			shared[i] = append(shared[i], "--"+f.Name)
		}
	}
	writeOptions(t, page, c.Positional, own)
	for i, names := range shared {
		if title := titleOf(&helpGroups[i]); names != nil && !slices.Equal(names, usualFlags[helpGroups[i].Key]) {
			page.block("[%s](%s): %s", title, anchorOf(title), codeList(names...))
		}
	}
}

func writeOptions(t *testing.T, page *markdown, arguments []*kong.Positional, flags []*kong.Flag) {
	if len(arguments)+len(flags) > 0 {
		page.header("option", "description")
	}
	add := func(help string, names ...string) {
		if help == "" {
			t.Errorf("%s has no description", names[0])
		}
		page.row(codeList(names...), escapeMarkdown(help))
	}
	for _, a := range arguments {
		add(a.Help, a.Summary())
	}
	for _, f := range flags {
		names := []string{f.String()}
		for _, alias := range f.Aliases {
			names = append(names, "--"+alias)
		}
		add(f.Help, names...)
	}
}

func writeExitCodes(_ *testing.T, page *markdown) {
	page.header("code", "meaning")
	for code, meaning := range exitCodes {
		page.row(strconv.Itoa(code), meaning)
	}
	page.block("Some commands are more specific:")
	page.header("command", "exit codes")
	for _, c := range commandTree().Leaves(true) {
		link := fmt.Sprintf("[`%s`](commands.md%s)", c.Path(), anchorOf(c.FullPath()))
		for line := range strings.SplitSeq(c.Detail, "\n") {
			if i := strings.Index(line, "Exit code"); i >= 0 {
				page.row(link, escapeMarkdown(strings.TrimPrefix(line[i:], "Exit codes: ")))
			}
		}
		for _, f := range c.Flags {
			if strings.Contains(f.Help, "Exit with") {
				page.row(link+" "+codeList("--"+f.Name), escapeMarkdown(f.Help))
			}
		}
	}
}
