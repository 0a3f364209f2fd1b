package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/program/internal/advice"
)

const about = "Postrider delivers the messages that applications enqueue in their database transactions."

const gettingStarted = `Examples:
  postrider init    # prints the next steps
  postrider migrate up --db postgres://shop@db.example/shop
  postrider relay --db postgres://shop@db.example/shop --to sqs://orders
  postrider status --db postgres://shop@db.example/shop

Configuration:
  A flag (--log-level) overrides an environment variable (POSTRIDER_LOG_LEVEL),
  which overrides the configuration file (log_level in postrider.yaml).`

// exitCodes describes each exit code. A command's help can be more specific.
var exitCodes = [...]string{
	advice.ExitWell:      "Success",
	advice.ExitFinding:   "The command failed or found a problem",
	advice.ExitUsage:     "Invalid command line or configuration",
	advice.ExitConnect:   "Cannot connect to the database",
	advice.ExitUnsettled: "Stopped before all results were recorded; some messages may be sent again",
}

// helpGroups are the headings for the struct tag "group". Commands appear in the order of their fields,
// and groups of flags in this order, after the command's own flags.
var helpGroups = []kong.Group{
	{Key: "setup", Title: "Set up:"},
	{Key: "run", Title: "Run:"},
	{Key: "diagnose", Title: "Diagnose:"},
	{Key: "inspect", Title: "Inspect messages:"},
	{Key: "change", Title: "Change messages:"},
	{Key: "routes", Title: "Manage routes:"},
	{Key: "test", Title: "Test:"},
	{Key: "other", Title: "Other:"},

	{Key: "filter", Title: "Filter flags:"},
	{Key: "audit", Title: "Audit flags:"},
	{Key: "limits", Title: "Retention and limit flags:"},
	{Key: "wal", Title: "Streaming flags:"},
	{Key: "fleet", Title: "Fleet flags:"},
	{Key: "dashboard", Title: "Dashboard flags:"},
	{Key: "connection", Title: "Connection flags:"},
	{Key: "logging", Title: "Logging flags:"},
}

// groupRank returns the index of the flag's group in helpGroups, or -1 for a command's own flag.
func groupRank(f *kong.Flag) int {
	return slices.IndexFunc(helpGroups, func(g kong.Group) bool { return f.Group != nil && f.Group.Key == g.Key })
}

// printHelp prints long background text last, so that commands and flags come first.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	command := ctx.Selected()
	if command != nil {
		slices.SortStableFunc(command.Flags, func(a, b *kong.Flag) int { return groupRank(a) - groupRank(b) })
	}
	if err := kong.DefaultHelpPrinter(options, ctx); err != nil {
		return err
	}
	var footer []string
	switch {
	case command == nil:
		footer = []string{"", gettingStarted, "", "Exit codes:"}
		for code, meaning := range exitCodes {
			footer = append(footer, fmt.Sprintf("  %d  %s", code, meaning))
		}
	case command.Name == "relay":
		footer = []string{"", "A configuration file with every key:", "", "  " + strings.ReplaceAll(strings.TrimSpace(sample), "\n", "\n  ")}
	}
	return printLines(ctx.Stdout, footer...)
}

// helpCommand gives help a line in the list of commands. plainArgs does its work.
type helpCommand struct {
	Command []string `arg:"" optional:"" help:"A command, such as relay or migrate up."`
}

// plainArgs replaces the other usual ways to ask for help and for the version.
func plainArgs(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return slices.Concat(args[1:], []string{"--help"})
	case args[0] == "--version":
		return slices.Concat([]string{"version"}, args[1:])
	}
	return args
}
