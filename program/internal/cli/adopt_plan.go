package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/adopt"
	"github.com/postrider/postrider/program/internal/display"
)

// plan plans and rehearses. In a terminal it asks about each doubt, and begins again with the answer.
func (a *adoption) plan(ctx context.Context, t *adopt.Table) (*adopt.Plan, error) {
	answers := bufio.NewScanner(a.process.Stdin)
	makePlan := a.Plan
	if a.flags.Again {
		makePlan = a.PlanAgain
	}
	for {
		plan, err := makePlan(ctx, t, a.options)
		if err == nil {
			err = a.Rehearse(ctx, plan)
		}
		doubt, _ := errors.AsType[*adopt.Refusal](err)
		if doubt == nil {
			return plan, err
		}
		if doubt.Choices == nil || !a.process.Terminal {
			if plan != nil && plan.Rehearsal != nil && !a.flags.Print { // it shows why
				return nil, cmp.Or(a.sayPlan(plan), err)
			}
			return nil, err
		}
		answer := askAbout(ctx, doubt, answers, a.process.Stderr)
		if answer == "" {
			return nil, err
		}
		a.options.Map = append(a.options.Map, answer)
		a.answered += " --map " + cmdline.Quote(answer)
	}
}

// askAbout returns the value of --map that the operator chooses, or nothing.
func askAbout(ctx context.Context, doubt *adopt.Refusal, answers *bufio.Scanner, out io.Writer) string {
	fmt.Fprintf(out, "postrider: %s\n", display.Safe(doubt.Why))
	for i, choice := range doubt.Choices {
		if strings.HasSuffix(choice, "=") {
			choice += " (none)"
		}
		fmt.Fprintf(out, "  %d. %s\n", i+1, display.Safe(choice))
	}
	if doubt.Advice != "" {
		fmt.Fprintln(out, display.Safe(doubt.Advice))
	}
	for {
		fmt.Fprint(out, "Enter a number or PART=SOURCE, or press Enter to cancel: ")
		read := make(chan bool, 1)
		go func() { read <- answers.Scan() }()
		select {
		case <-ctx.Done():
			return ""
		case <-read:
		}
		answer := strings.TrimSpace(answers.Text())
		if n, err := strconv.Atoi(answer); err == nil && n >= 1 && n <= len(doubt.Choices) {
			return doubt.Choices[n-1]
		}
		if answer == "" || strings.Contains(answer, "=") {
			return answer
		}
	}
}

func (a *adoption) sayPlan(p *adopt.Plan) error {
	lines := []string{"Each new row of " + p.Source + " becomes a message on route " + p.Route + ":", ""}
	for _, part := range p.Parts {
		lines = append(lines, fmt.Sprintf("  %-12s %s", part[0], part[1]))
	}
	if lines = append(lines, ""); p.Guessed != nil {
		lines = append(lines, "Guessed: "+strings.Join(p.Guessed, ", ")+". To change one, add --map PART=SOURCE.")
	}
	if unused := p.Unused(); unused != nil {
		lines = append(lines, "Columns that are not used: "+strings.Join(unused, ", ")+".")
	}
	if p.Rehearsal != nil {
		lines = append(append(lines, ""), rehearsalLines(p.Rehearsal)...)
	}
	if p.Noticeable != nil {
		lines = append(lines, "", "Effects on your application:")
	}
	for _, text := range p.Noticeable {
		lines = append(lines, "  - "+text)
	}
	for _, note := range p.Notes {
		lines = append(lines, "", "Note: "+note)
	}
	for _, warning := range p.Warnings {
		lines = append(lines, "", "Warning: "+warning)
	}
	return a.say(slices.Compact(append(lines, ""))...)
}

// sayNotDone ends a plan without --yes.
func (a *adoption) sayNotDone(p *adopt.Plan) error {
	next := "Dry run. Nothing was changed. To apply this, run the same command with" + a.answered + " --yes"
	if !a.flags.SQL {
		return a.say(next + ". To see the SQL, add --sql.")
	}
	script, err := a.Script(p)
	if err != nil {
		return err
	}
	return errors.Join(printLines(a.out, phrase.Escape(script, "\n\t")), a.say(next+" instead of --sql."))
}

func rehearsalLines(r *adopt.Rehearsal) []string {
	if r.Rows == 0 {
		return []string{"The table is empty, so the mapping could not be tested. Check the plan again when it has rows."}
	}
	lines := []string{"Tested on a sample of " + phrase.Count(r.Rows, "row") + ":", ""}
	count := func(n int, what string) { lines = append(lines, fmt.Sprintf("  %5d %s", n, what)) }
	count(r.Pending, "pending")
	count(r.Sent, "treated as sent")
	if r.Failed > 0 {
		count(r.Failed, "treated as failed")
	}
	if r.Other > 0 {
		count(r.Other, "with an unknown status (a new row with such a status would be rejected)")
	}
	if r.Delayed > 0 {
		count(r.Delayed, "would be delayed, by up to "+admin.Short(r.Longest))
	} else {
		count(0, "would be delayed")
	}
	for _, reason := range r.Refused {
		count(reason.Rows, "would be rejected: "+reason.Why)
	}
	if r.Refused == nil {
		count(0, "would be rejected")
	}
	if r.Mark != "" {
		lines = append(lines, "", "  "+r.Mark)
	}
	if len(r.Messages) > 0 {
		lines = append(lines, "", "Example messages:")
	}
	for _, m := range r.Messages {
		lines = append(lines, "", fmt.Sprintf("  row %.100s: topic %q, key %.100q, type %q", m.Row, m.Topic, m.Key, m.Type))
		if m.Headers != "" {
			lines = append(lines, "    headers "+adminview.Brief(strings.Join(strings.Fields(m.Headers), " "), 100))
		}
		lines = append(lines, "    payload "+adminview.Brief(string(m.Payload), 100))
	}
	return lines
}
