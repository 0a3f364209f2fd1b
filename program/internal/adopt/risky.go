package adopt

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/cmdline"
)

// riskyParts can skip, delay or overwrite a row. Applications use these names for business data too,
// so a match only makes a column a candidate.
var riskyParts = map[string]struct {
	names           *regexp.Regexp // without underscores
	meaning, effect string
}{
	"status": {regexp.MustCompile(`(?i)^((outbox|message|send|publish|dispatch)(status|state)|is(dispatched|relayed)|consumed)$`),
		"the outbox status", "sends only rows that are pending in this column, and overwrites it"},
	"sent_at": {regexp.MustCompile(`(?i)^(date)?(sent|published|processed|dispatched|delivered|relayed|completed|completion)(at|on|date|time|timestamp)?(utc)?$`),
		"the time when a row was sent", "overwrites this column and, without a status column, skips rows that have a value in it"},
	"abandoned_at": {regexp.MustCompile(`(?i)^(abandoned|dead|deadlettered|discarded)(at|on)(utc)?$`),
		"the time when the old relay abandoned a row", "skips rows that have a value in this column"},
	"not_before": {regexp.MustCompile(`(?i)^((process|publish|deliver|dispatch)after|scheduledfor)$`),
		"the earliest time to send a row", "delays each message until the time in this column"},
}

// candidates returns the columns whose names suggest a risky part that is still open.
func (p *Plan) candidates(name string) (found []*column) {
	m := p.mapping
	_, decided := m[name]
	switch {
	case decided:
		return nil
	case name == "status" && m.gives("sent_at") && !m["sent_at"].none():
		return nil
	case name == "abandoned_at" && (!m["status"].none() || m["sent_at"].none()):
		return nil
	}
	for _, c := range p.table.columns {
		if c.named(riskyParts[name].names) && partNamed(name).takes(c) && (name == "status" || name == "not_before" || c.laterTime()) {
			found = append(found, c)
		}
	}
	return found
}

// decideRiskyParts goes in an order in which each part provides evidence for the next.
func (p *Plan) decideRiskyParts(ctx context.Context, tx pgx.Tx) error {
	if err := p.decide(ctx, tx, "status", true); err != nil {
		return err
	}
	if err := p.findValues(ctx, tx, p.mapping); err != nil {
		return err
	}
	for _, name := range []string{"sent_at", "abandoned_at", "not_before"} {
		// Beside a status, ignoring sent_at changes no message.
		if err := p.decide(ctx, tx, name, name != "sent_at" || p.mapping["status"].none()); err != nil {
			return err
		}
	}
	if err := p.checkContradictions(ctx, tx); err != nil {
		return err
	}
	return p.checkFutureTimes(ctx, tx)
}

// decide maps a risky part if there is evidence for exactly one candidate. If the evidence is
// inconclusive and mustKnow is set, it asks. Otherwise the plan names the columns that it ignores.
func (p *Plan) decide(ctx context.Context, tx pgx.Tx, name string, mustKnow bool) error {
	risk, candidates := riskyParts[name], p.candidates(name)
	var confirmed, possible []*column
	var choices []string
	var reason string
	for _, c := range candidates {
		e, err := p.examine(ctx, tx, name, c)
		if err != nil {
			return err
		}
		if e.refuted {
			continue
		}
		if possible, choices = append(possible, c), append(choices, name+"="+c.Name); e.reason != "" {
			confirmed, reason = append(confirmed, c), e.reason
		}
	}
	switch {
	case len(confirmed) == 1:
		p.mapping[name] = source{column: confirmed[0], guessed: true}
		p.note("Column %s is used as %s, because %s. If it is business data, add --map %s=", confirmed[0].Name, risk.meaning, reason, name)
	case possible != nil && mustKnow:
		return ask(append(choices, name+"="), "If you map a column, Postrider "+risk.effect+". If the column is business data, use the last choice.",
			"cannot tell whether column %s is %s, or business data", possible[0].Name, risk.meaning)
	default:
		for _, c := range candidates {
			p.note("Column %s is ignored, because the rows do not confirm that it is %s. If it is, add --map %s", c.Name, risk.meaning, cmdline.Quote(name+"="+c.Name))
		}
	}
	return nil
}

// Guess is a part of an existing mapping that was chosen only by the name of its column.
type Guess struct {
	Part, Column string
	// Problem describes the guess and its effect.
	Problem string
}

// UnconfirmedGuesses returns the guesses of an adopted table that can skip, delay or overwrite rows.
// It reads only the catalog.
func UnconfirmedGuesses(ctx context.Context, db adopted.Querier, record *adopted.Table) (guesses []Guess, err error) {
	stored, err := readStored(record)
	if err != nil {
		return nil, err
	}
	in, err := readInstalled(ctx, db, record)
	if err != nil {
		return nil, err
	}
	t, current := &Table{Adopted: record, oid: record.OID}, in.mapping()
	if err := t.readColumns(ctx, db); err != nil {
		return nil, err
	}
	for _, name := range stored.unconfirmed(t, current) {
		if risk, column := riskyParts[name], current[name].Column; column != "" {
			guesses = append(guesses, Guess{name, column, fmt.Sprintf("column %s of %s is used as %s only because of its name: Postrider %s", column, record.Source, risk.meaning, risk.effect)})
		}
	}
	return guesses, nil
}

// unconfirmed returns the parts that were chosen by a risky name. Only 0.3.0 did that: its records
// have options, but no mapping.
func (s *storedOptions) unconfirmed(t *Table, current map[string]reference) (names []string) {
	if t.Adopted.Options == nil || s.Mapping != nil {
		return s.Unconfirmed
	}
	safe := mapping{}
	safe.guess(t)
	for name, risk := range riskyParts {
		if c := t.column(current[name].Column); c != nil && c.named(risk.names) && c != safe[name].column && !hasEntry(s.Map, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// evidence says whether the old relay uses a column for a risky part. The zero value is inconclusive.
type evidence struct {
	refuted bool
	reason  string // why the column is that part, unless it is refuted
}

// minEvidence is how many rows must show a pattern. Fewer may do so by chance.
const minEvidence = 10

// partialIndexesSQL returns the predicates that begin with a column, without that column and parentheses.
const partialIndexesSQL = `SELECT replace(predicate, quote_ident($2), '') FROM pg_index, translate(pg_get_expr(indpred, indrelid), '()', '') AS predicate
	WHERE indrelid = $1 AND NOT indisunique AND (starts_with(predicate, quote_ident($2)) OR predicate = 'NOT ' || quote_ident($2))`

// selectsPending matches a result of partialIndexesSQL for the index of a poller.
var selectsPending = regexp.MustCompile(`(?i)^(NOT | IS NULL| = false|(::text)? = '(` + strings.ReplaceAll(usualValues["pending"][0], " ", "|") + `)'::\S+)$`)

// examine looks at the flags, the schema and the sampled rows.
func (p *Plan) examine(ctx context.Context, tx pgx.Tx, name string, c *column) (e evidence, err error) {
	m := p.mapping
	if name == "status" && (m.gives("sent") || !m["failed"].none() || m.gives("pending") && !strings.EqualFold(m["pending"].constant, "zero")) {
		return evidence{reason: "--map sets status values"}, nil
	}
	var confirmed bool
	confirms, refutes := p.rowEvidence(name, c)
	err = tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*) > 0 AND (%s) IS TRUE, (%s) IS TRUE FROM %s AS r", confirms, refutes, p.sample)).Scan(&confirmed, &e.refuted)
	switch {
	case err != nil:
	case confirmed:
		e.reason = "the rows show that the old relay uses it that way"
	case name == "not_before" && currentTime.MatchString(c.Default):
		e.reason = "it defaults to the current time"
	case name != "not_before" && m["status"].none() && m["sent_at"].none():
		var predicates []string
		if predicates, err = texts(ctx, tx, partialIndexesSQL, p.table.oid, c.Name); slices.ContainsFunc(predicates, selectsPending.MatchString) {
			e.reason = "a partial index selects the unsent rows by it"
		}
	}
	return e, err
}

// rowEvidence returns two aggregate conditions on the rows r. What the table cannot tell is NULL.
func (p *Plan) rowEvidence(name string, c *column) (confirms, refutes string) {
	set := c.isSet()
	switch {
	case name == "status": // it agrees with sent_at
		words := strings.Fields("true " + usualValues["sent"][0] + " " + usualValues["sent"][1])
		set = "(lower(" + c.sql() + "::text) IN ('" + strings.Join(words, "', '") + "') IS TRUE)"
		confirms = "count(*) FILTER (WHERE {sent}) >= {min} AND bool_or({pending}) AND bool_and({set} = {sent})"
		refutes = "bool_or({sent}) AND bool_or({pending} AND {set})"
	case name == "sent_at" && p.mapping["status"].column != nil: // it is set together with the status
		confirms = "count(*) FILTER (WHERE {sent}) >= {min} AND bool_and({set}) FILTER (WHERE {sent}) AND coalesce({soon after insert}, bool_or({pending}))"
		refutes = "bool_or({pending} AND {set}) OR {before insert}"
	case name == "sent_at":
		onlyNewestLackIt := "max({created}) FILTER (WHERE {set}) <= min({created}) FILTER (WHERE NOT {set})"
		// Without a backlog, the times are the only evidence, so nearly all must fit. The rest allows for retries.
		noBacklog := "bool_and({set}) AND avg(({c} BETWEEN {created} AND {created} + interval '10 minutes')::int) > 0.9"
		confirms = "count(*) FILTER (WHERE {set}) >= {min} AND {soon after insert} AND (" + onlyNewestLackIt + " OR " + noBacklog + ")"
		refutes = "{before insert}"
	case name == "abandoned_at":
		confirms, refutes = "false", "bool_or({sent} AND {set})"
	default: // rows have waited for it
		confirms = "count(*) FILTER (WHERE {sent} AND {c} > {created} + interval '1 minute' AND {sent_at} BETWEEN {c} AND {c} + interval '10 minutes') >= {min}"
		refutes = "count(*) FILTER (WHERE {sent} AND ({c} > now() + interval '1 day' OR {c} > {sent_at} + interval '1 hour')) > count(*) FILTER (WHERE {sent} AND {set}) / 2"
	}
	return p.expandTerms(confirms, c, set), p.expandTerms(refutes, c, set)
}

// expandTerms replaces the terms in braces in a condition on column c. set is the SQL for {set}.
func (p *Plan) expandTerms(condition string, c *column, set string) string {
	status, sentAt := p.mapping["status"].column, p.mapping["sent_at"].column
	sent, pending := "NULL::bool", "NULL::bool"
	if status != nil {
		value := "coalesce(" + status.sql() + "::text, '" + p.nullStatus() + "') = "
		sent, pending = value+literal(p.values["sent"]), value+literal(p.values["pending"])
	} else if sentAt != nil {
		sent, pending = sentAt.isSet(), "NOT "+sentAt.isSet()
	}
	// A timestamp and a timestamptz can differ by an unknown offset.
	sameType := func(other *column) string {
		if other.is(c.Type) {
			return other.sql()
		}
		return "NULL::timestamptz"
	}
	// A value from the INSERT itself can be a little later than now(), which is the start of the transaction.
	patterns := strings.NewReplacer(
		"{soon after insert}", "avg(({c} BETWEEN {created} + interval '100 ms' AND {created} + interval '10 minutes')::int) FILTER (WHERE {set}) > 0.5",
		"{before insert}", "avg(({c} < {created} - interval '1 minute')::int) FILTER (WHERE {set}) > 0.5")
	terms := strings.NewReplacer("{c}", c.sql(), "{set}", set, "{sent}", "("+sent+")", "{pending}", "("+pending+")",
		"{created}", sameType(p.table.created()), "{sent_at}", sameType(sentAt), "{min}", fmt.Sprint(minEvidence))
	return terms.Replace(patterns.Replace(condition))
}

// contradiction is a pattern of rows that a relay would not leave behind.
type contradiction struct {
	part      string
	condition string // an aggregate, for Plan.expandTerms
	finding   string
	rival     string // another guessed part that may be the wrong one
}

// These are stricter than the refutations of rowEvidence: a default name is usually right, so a few
// requeued rows or a wrong time zone must not stop the adoption.
var contradictions = []contradiction{
	{part: "sent_at", finding: "most of its times are more than a day before the row was created",
		condition: "count(*) FILTER (WHERE {set}) >= {min} AND avg(({c} < {created} - interval '1 day')::int) FILTER (WHERE {set}) > 0.5"},
	{part: "sent_at", rival: "status", finding: "most pending rows have a time in it, and some sent rows have none",
		condition: "count(*) FILTER (WHERE {pending}) >= {min} AND avg(({set})::int) FILTER (WHERE {pending}) > 0.5 AND bool_or({sent} AND NOT {set})"},
	{part: "not_before", finding: "some rows are already sent although their time is more than a day in the future",
		condition: "count(*) FILTER (WHERE {sent} AND {c} BETWEEN now() + interval '1 day' AND now() + interval '10 years') >= {min}"},
}

// checkContradictions asks about a column that was chosen by its name if the rows show another use.
func (p *Plan) checkContradictions(ctx context.Context, tx pgx.Tx) error {
	if p.previous != nil || p.table.framework().name != "" {
		return nil
	}
	for _, x := range contradictions {
		c := p.mapping[x.part].column
		if c == nil || p.mapping.gives(x.part) {
			continue
		}
		var found bool
		query := fmt.Sprintf("SELECT (%s) IS TRUE FROM %s AS r", p.expandTerms(x.condition, c, c.isSet()), p.sample)
		if err := tx.QueryRow(ctx, query).Scan(&found); err != nil {
			return err
		}
		if found {
			return p.askAbout(x, c)
		}
	}
	return nil
}

func (p *Plan) askAbout(x contradiction, c *column) error {
	risk, suspects := riskyParts[x.part], c.Name
	var choices []string
	for _, name := range partNamed(x.part).usual {
		if other := p.table.like(name); other != c && other.is(timeTypes...) {
			choices = append(choices, x.part+"="+other.Name)
		}
	}
	if rival := p.mapping[x.rival]; rival.guessed && rival.column != nil {
		choices, suspects = append(choices, x.rival+"="), suspects+" or "+rival.column.Name
	}
	return ask(append(choices, x.part+"=", x.part+"="+c.Name),
		"An empty value leaves the column unmapped. With the last choice, Postrider "+risk.effect+".",
		"column %s may be business data: %s should be %s, but %s", suspects, c.Name, risk.meaning, x.finding)
}
