package doctor

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/relay"
)

// nextRun is the next time of a schedule, by the zone rules of this machine.
type nextRun struct {
	topic string
	times cron.Schedule
	at    time.Time
	// reading is what the zone's clock then shows by the database's rules, as a time in UTC.
	reading time.Time
}

// zoneClock returns what a zone's clock shows at a time, as a time in UTC. The error is errNoRules if the database lacks the zone.
type zoneClock func(ctx context.Context, at time.Time, zone string) (time.Time, error)

var errNoRules = errors.New("the database has no rules for this zone")

// askNextRuns returns the next runs of the stored schedules and of those in the settings, if the database knows their zones.
func (f *facts) askNextRuns(ctx context.Context, clock zoneClock) (all []nextRun, err error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	given := slices.Clone(f.Config.Schedules)
	for _, s := range f.status.is.Schedules {
		given = append(given, relay.Schedule{Topic: s.Topic, Cron: s.Cron, TimeZone: s.TimeZone})
	}
	for _, s := range given {
		times, err := cron.ParseStored(s.Cron, s.TimeZone)
		_, notAPlace := cron.LoadZone(s.TimeZone) // to PostgreSQL, a name such as CET is a fixed offset
		if err != nil || notAPlace != nil || times.Zone == time.UTC {
			continue
		}
		run := nextRun{topic: s.Topic, times: times, at: times.Next(time.Now())}
		if run.reading, err = clock(ctx, run.at, s.TimeZone); err == nil {
			all = append(all, run)
		} else if !errors.Is(err, errNoRules) {
			return nil, err
		}
	}
	return all, nil
}

func postgresClock(pool *pgxpool.Pool) zoneClock {
	return func(ctx context.Context, at time.Time, zone string) (reading time.Time, err error) {
		err = pool.QueryRow(ctx, `SELECT $1::timestamptz AT TIME ZONE $2::text`, at, zone).Scan(&reading)
		if codeOf(err) == codeBadValue {
			err = errNoRules
		}
		return reading, err
	}
}

// mysqlClock knows a place only if the server's time zone tables are loaded.
func mysqlClock(db *sql.DB) zoneClock {
	const query = `SELECT timestampdiff(SECOND, '1970-01-01', convert_tz(?, '+00:00', ?))`
	return func(ctx context.Context, at time.Time, zone string) (time.Time, error) {
		var seconds sql.NullInt64
		err := db.QueryRowContext(ctx, query, at.UTC().Format(time.DateTime), zone).Scan(&seconds)
		if err == nil && !seconds.Valid {
			err = errNoRules
		}
		return time.Unix(seconds.Int64, 0).UTC(), err
	}
}
