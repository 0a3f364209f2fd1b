package prove

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/prove/history"
	"github.com/postrider/postrider/program/internal/prove/link"
)

// relays is how many run at the same time.
const relays = 2

// These variables tell a relay the tickets of its links, and the target's Sink.
const (
	EnvDatabaseLink = "PROVE_DATABASE_LINK"
	EnvBrokerLink   = "PROVE_BROKER_LINK"
	EnvSink         = "PROVE_SINK"
)

// relay is a relay process that is started again whenever it ends.
type relay struct {
	run                  *run
	number               int
	toDatabase, toBroker *link.Link

	mu      sync.Mutex
	process *os.Process // nil until it has logged something
	status  logLine     // the process's last word about its stream
}

// logLine is a line of a relay's log.
type logLine struct{ Level, Msg, Error, State, Reason, Fix string }

func newRelay(r *run, number int) (*relay, error) {
	toDatabase, err := link.Start()
	if err != nil {
		return nil, err
	}
	toBroker, err := link.Start()
	if err != nil {
		toDatabase.Close()
		return nil, err
	}
	return &relay{run: r, number: number, toDatabase: toDatabase, toBroker: toBroker}, nil
}

// environ has the settings. A command line would show their passwords to every user.
func (r *relay) environ() []string {
	cfg := &r.run.Config
	env := slices.DeleteFunc(slices.Clone(cfg.Environ), func(v string) bool {
		return strings.HasPrefix(v, "POSTRIDER_") && !strings.HasPrefix(v, login.CommandVariable+"=")
	})
	env = append(env, EnvDatabaseLink+"="+r.toDatabase.Ticket(), EnvBrokerLink+"="+r.toBroker.Ticket(), EnvSink+"="+cfg.Target.Sink,
		"POSTRIDER_CONFIG="+os.DevNull, "POSTRIDER_DATABASE="+cfg.Database.url, "POSTRIDER_TO="+cfg.Target.To, "POSTRIDER_ROUTE="+cfg.Name,
		"POSTRIDER_LEASE="+cfg.Plan.Lease.String(), "POSTRIDER_HTTP=off", "POSTRIDER_LOG_FORMAT=json",
		"POSTRIDER_RETENTION_SENT=0s") // so the cleaner works during the faults, too
	if cfg.Database.kind == config.Postgres {
		env = append(env, "POSTRIDER_SCHEMA="+cfg.Name, "POSTRIDER_WAL_SLOT="+cfg.Name)
	}
	if cfg.Source == "poll" {
		env = append(env, "POSTRIDER_SOURCE=poll")
	}
	return env
}

// supervise keeps the process running until ctx ends.
func (r *relay) supervise(ctx context.Context) {
	defer r.toDatabase.Close()
	defer r.toBroker.Close()
	for again := true; again; again = backoff.Pause(ctx, 200*time.Millisecond) {
		if err := r.runOnce(ctx); err != nil && ctx.Err() == nil {
			r.run.recorder.trouble(r.number, "cannot start: "+err.Error())
		}
	}
}

func (r *relay) runOnce(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, r.run.Relay[0], r.run.Relay[1:]...)
	cmd.Env, cmd.SysProcAttr = r.environ(), ownGroup()
	if _, err := cmd.StdinPipe(); err != nil { // the relay ends with its input, so also if we are killed
		return err
	}
	log, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var status logLine
	for lines := bufio.NewReader(log); ; {
		text, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		if line := r.record(strings.TrimSpace(text)); line.State != "" {
			status = line
		}
		r.set(cmd.Process, status)
	}
	r.set(nil, logLine{})
	_ = cmd.Wait() // a fault has ended it, or it has logged why
	return nil
}

// record puts a line of the log into the history.
func (r *relay) record(text string) (line logLine) {
	if json.Unmarshal([]byte(text), &line) == nil {
		text = strings.TrimSuffix(line.Msg+": "+cmp.Or(line.Error, line.Reason), ": ")
	}
	switch first, _, _ := strings.Cut(text, ":"); {
	case first == "panic", first == "fatal error", first == contract.PanicMessage, text == "WARNING: DATA RACE":
		r.run.recorder.add(history.Event{Event: history.Crash, Relay: r.number, Text: text})
	case line.Level == "INFO":
		r.run.recorder.add(history.Event{Event: history.Log, Relay: r.number, Text: text})
	default:
		r.run.recorder.trouble(r.number, text)
	}
	return line
}

func (r *relay) set(process *os.Process, status logLine) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.process, r.status = process, status
}

func (r *relay) stream() logLine {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

func streaming(some []*relay) bool {
	return slices.ContainsFunc(some, func(r *relay) bool { return r.stream().State == "streaming" })
}

// signal sends a signal. It returns false if no process runs at the moment.
func (r *relay) signal(s os.Signal) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.process != nil && r.process.Signal(s) == nil
}
