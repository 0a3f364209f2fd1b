package adopt

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// nullValue stands for NULL in --map pending=NULL.
const nullValue = "NULL"

var states = []string{"pending", "sent", "failed"}

// usualValues are the words that status columns have for each state. The second list of a state
// counts only if no value is in the first.
var usualValues = map[string][2]string{
	"pending": {"pending new created unsent unpublished unprocessed ready queued", "waiting not_sent not_published"},
	"sent":    {"sent published processed dispatched delivered done completed", "success succeeded successful complete finished relayed"},
	"failed":  {"failed error dead"},
}

// otherValue matches the words that mean none of the states.
var otherValue = regexp.MustCompile(`(?i)ing$|progress|flight|retry|lock|claim|taken|lease|cancel|abort|skip|expire|discard|fail|error|dead`)

// constantDefault matches a default such as 'pending'::text, 0 or false.
var constantDefault = regexp.MustCompile(`^(?:'([^']+)'::[^(]+|([0-9]+|true|false))$`)

// findValues finds the value of the status column for each state. That for failed may be empty.
func (p *Plan) findValues(ctx context.Context, tx pgx.Tx, m mapping) error {
	c := m["status"].column
	if c == nil {
		return nil
	}
	allowed := c.Allowed
	if c.is("bool") {
		allowed = []string{"false", "true"}
	}
	seen, err := texts(ctx, tx, fmt.Sprintf("SELECT DISTINCT v FROM ((SELECT %[1]s::text FROM %[2]s AS r LIMIT 10000) UNION ALL SELECT %[1]s::text FROM %[3]s AS r) AS s (v) WHERE v IS NOT NULL ORDER BY 1 LIMIT 20",
		c.sql(), p.Source, p.sample))
	if err != nil {
		return err
	}
	if len(allowed) > 0 {
		seen = allowed
	}
	next := "set the values with --map pending=VALUE,sent=VALUE,failed=VALUE"
	if len(seen) > 0 {
		next += "; the column has " + strings.Join(seen, ", ")
	}
	values, invented := guessValues(c, m, seen)
	taken := map[string]bool{}
	for _, state := range states {
		switch v := values[state]; {
		case v == "" && state == "failed":
		case strings.EqualFold(v, nullValue) && state == "pending":
			values[state] = nullValue
		case v == "" || taken[v] || strings.EqualFold(v, nullValue):
			r := &Refusal{Why: fmt.Sprintf("cannot tell which value of column %s means %s", c.Name, state), Next: next}
			for _, v := range seen {
				if !taken[v] && !m.gives(state) {
					r.Choices = append(r.Choices, state+"="+constant(v))
				}
			}
			return r
		case len(allowed) > 0 && !slices.Contains(allowed, v):
			return refuse(next, "column %s does not allow the value %s", c.Name, v)
		}
		taken[values[state]] = true
	}
	if invented != nil {
		p.note("No row has the status %s yet, so the spelling is a guess. If your application uses other values, add --map sent=VALUE,failed=VALUE.", strings.Join(invented, " or "))
	}
	if values["failed"] == "" && !m.gives("failed") && !c.is("bool") && len(allowed) == 0 {
		p.note("Column %s has no known value for failures, so a row stays pending when its message fails. To set one, add --map failed=VALUE", c.Name)
	}
	p.values = values
	return p.findDemandedTime(ctx, tx, m)
}

// constant returns a value as --map reads it.
func constant(value string) string {
	if strings.ContainsAny(value, ",' ") {
		return "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}
	return value
}

// guessValues finds the values that --map leaves open: by the column's default, and among those that
// it has. It invents a value only if none of these could be the right one.
func guessValues(c *column, m mapping, seen []string) (values map[string]string, invented []string) {
	values = map[string]string{}
	for state, lists := range usualValues {
		for _, words := range lists {
			i := slices.IndexFunc(seen, func(v string) bool { return slices.Contains(strings.Fields(words), strings.ToLower(v)) })
			if i >= 0 && values[state] == "" {
				values[state] = seen[i]
			}
		}
	}
	if c.is("bool") {
		values["pending"], values["sent"] = "false", "true"
	}
	if found := constantDefault.FindStringSubmatch(c.Default); found != nil {
		values["pending"] = found[1] + found[2]
	}
	spell := map[string]func(string) string{"pending": strings.ToLower, "PENDING": strings.ToUpper}[values["pending"]]
	for _, state := range states {
		if s, ok := m[state]; ok {
			values[state] = s.constant
		}
	}
	unexplained := slices.ContainsFunc(seen, func(v string) bool {
		return v != values["pending"] && v != values["failed"] && !otherValue.MatchString(v)
	})
	for _, state := range states[1:] {
		switch _, named := m[state]; {
		case named || values[state] != "" || len(c.Allowed) > 0 || spell == nil:
		case state == "sent" && !unexplained, state == "failed" && (m.gives("sent") || values["sent"] == spell("sent")):
			values[state] = spell(state)
			invented = append(invented, values[state])
		}
	}
	return values, invented
}
