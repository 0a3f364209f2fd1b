package adopt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// storedOptions are in the record, so that a repair needs no flags. Later versions must be able to read them.
type storedOptions struct {
	Map        []string            `json:"map,omitempty"`
	Connector  *debezium.Connector `json:"connector,omitempty"`
	DeleteSent bool                `json:"delete_sent,omitempty"`
}

// store puts the options into the record. It adds what the plan has learned from the rows, because
// a new table may have none.
func (p *Plan) store(o Options) (err error) {
	s := storedOptions{append([]string(nil), o.Map...), o.Connector, o.DeleteSent}
	for _, learned := range [][2]string{{"pending", p.values["pending"]}, {"sent", p.values["sent"]}, {"failed", p.values["failed"]}, {"zone", p.zone}} {
		if name, value := learned[0], learned[1]; plainValue.MatchString(value) && !hasEntry(o.Map, name) {
			s.Map = append(s.Map, name+"="+value)
		}
	}
	if p.zeroTime && !hasEntry(s.Map, "pending") {
		s.Map = append(s.Map, "pending=zero")
	}
	p.Options, err = json.Marshal(s)
	return err
}

var (
	plainValue  = regexp.MustCompile(`^[\w/+-]+$`)
	sentAtEntry = regexp.MustCompile(`(?i)((?:^|,)\s*sent_at\s*=)([^,]*)`)
)

func hasEntry(lists []string, name string) bool {
	return regexp.MustCompile(`(?i),\s*` + name + `\s*=`).MatchString("," + strings.Join(lists, ","))
}

// PlanRepair plans to make the table of the adopted name enqueue again. It creates the functions
// again only if it must, so the messages of a table that an older version has adopted stay as they
// are. missed is the number of rows that Move then has to enqueue.
func (a *Adopter) PlanRepair(ctx context.Context, t *Table, o Options, m MoveOptions) (p *Plan, missed int64, err error) {
	old := t.Adopted
	var fault adopted.Fault
	if err := a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if fault, err = old.Check(ctx, tx); err != nil {
			return err
		}
		return a.checkTable(ctx, tx, t)
	}); err != nil {
		return nil, 0, err
	}
	if fault.Name != t.Name {
		return nil, 0, refuse(a.Command("status"), "%s is no longer the table of route %s", t.Name, old.Route)
	}
	if p = t.at(old.Stage); fault.Rebuild {
		if p, err = a.planAnew(ctx, t, o); err != nil {
			return nil, 0, err
		}
	}
	// In the overlap the old relay sends the missed rows, and the switch waits for that.
	if p.Stage, p.Repaired = old.Stage, old.Stage == adopted.Switched; p.Repaired {
		p.Stage = adopted.Moving
	}
	// This takes no lock on the table, so the application goes on while the rows are counted.
	err = a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if err := a.tryFunctions(ctx, tx, p); err != nil || !p.Repaired {
			return cmp.Or(err, errDry)
		}
		_, missed, err = a.collectStatement(ctx, tx, t, &p.Table, m)
		return cmp.Or(err, errDry)
	})
	return p, missed, err
}

// planAnew plans the functions with the options of the first time, unless others are given.
func (a *Adopter) planAnew(ctx context.Context, t *Table, o Options) (*Plan, error) {
	old := t.Adopted
	var s storedOptions
	if o.Map == nil && o.Connector == nil && old.Options != nil {
		if err := json.Unmarshal(old.Options, &s); err != nil {
			return nil, fmt.Errorf("read the options of %s: %w", t.Name, err)
		}
		for i, list := range s.Map {
			if found := sentAtEntry.FindStringSubmatch(list); found != nil && t.like(strings.Trim(found[2], `" `)) == nil {
				s.Map[i] = strings.Replace(list, found[0], found[1], 1)
			}
		}
		o.Map, o.Connector, o.DeleteSent = s.Map, s.Connector, o.DeleteSent || s.DeleteSent
	}
	o.Route, o.AtCommit = old.Route, old.AtCommit
	p, err := a.Plan(ctx, t, o)
	if r, ok := errors.AsType[*Refusal](err); ok && s.Map != nil {
		r.Next += "\nGive the whole --map again. It was " + shellword.Quote(strings.Join(s.Map, ","))
	}
	if err != nil {
		return nil, err
	}
	p.Slot, p.Publication, p.LSN = old.Slot, old.Publication, old.LSN
	return p, nil
}

// tryFunctions creates the functions of a repair, and checks that they keep the mapping.
func (a *Adopter) tryFunctions(ctx context.Context, tx pgx.Tx, p *Plan) (err error) {
	var before map[string]partSources
	if p.id != nil && p.table.Adopted.Source != "" {
		if before, err = p.sources(ctx, tx); err != nil {
			return err
		}
	}
	if err := a.run(ctx, tx, "repair functions", p); err != nil || before == nil {
		return err
	}
	after, err := p.sources(ctx, tx)
	if err != nil {
		return err
	}
	err = sameSources(before, after)
	if r, ok := errors.AsType[*Refusal](err); ok {
		r.Why = strings.Replace(r.Why, "--again", "--repair", 1)
	}
	return err
}

// Repair creates the trigger again. If the plan's stage is Moving, Move has to follow.
func (a *Adopter) Repair(ctx context.Context, p *Plan) error {
	old := p.table.Adopted
	return a.step(ctx, p.table, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "repair", p); err != nil {
			return err
		}
		if p.sql.Salted && old.OID != p.table.oid { // a new table may use the ids of the old one's rows again
			if _, err := tx.Exec(ctx, "SELECT "+p.Object("claim")+"(true)"); err != nil {
				return err
			}
		}
		if !p.RelayMarks || old.RelayMarks && old.Source != "" {
			return nil
		}
		// A relay learns only with a new lease that it has to mark rows.
		_, err := tx.Exec(ctx, `UPDATE `+a.Schema.Table("cursor")+` SET token = gen_random_uuid() WHERE route = $1`, p.Route)
		return err
	})
}

// missedRows leaves out of e the rows that have a message or were refused.
func (a *Adopter) missedRows(ctx context.Context, tx pgx.Tx, e earlierRows) (earlierRows, error) {
	var salted bool
	if err := tx.QueryRow(ctx, `SELECT to_regproc($1) IS NOT NULL`, e.Object("salt")).Scan(&salted); err != nil {
		return e, err
	}
	same := "%[1]s.id"
	if salted { // the salt may be new. The headers have the row's id
		same = "sha256(convert_to(%[1]s.headers::text, 'UTF8') || %[1]s.payload)"
	}
	stored := []string{"SELECT " + fmt.Sprintf(same, "s") + " FROM " + a.Schema.Table("parked") + " AS s"}
	for shard := range a.Shards {
		stored = append(stored, "SELECT "+fmt.Sprintf(same, "s")+a.Schema.LogSQL(" FROM {log} AS s", shard))
	}
	e.later += fmt.Sprintf(` UNION ALL SELECT id FROM %s UNION ALL
		SELECT m.id FROM (SELECT %s(r.*) FROM %s AS r WHERE %s <> 'sent' OFFSET 0) AS x (m), LATERAL (SELECT (x.m).*) AS m WHERE %s IN (%s)`,
		e.Object("refused"), e.Object("read"), e.Source, e.state(), fmt.Sprintf(same, "m"), strings.Join(stored, " UNION ALL "))
	record := *e.Table
	if record.HasStatus = record.RelayMarks; record.HasStatus { // otherwise sent rows stay pending
		e.unsent = cmp.Or(e.unsent, "false")
	}
	e.Table = &record
	return e, nil
}

// MarkStored writes the outcomes of the stored messages into the table, where no relay could.
func (a *Adopter) MarkStored(ctx context.Context, record *adopted.Table) error {
	return a.inTx(ctx, func(tx pgx.Tx) error { return a.markStored(ctx, tx, record) })
}
