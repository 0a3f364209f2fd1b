// Package advice_test stages the problems that `postrider status` reports, and runs the commands that
// it prints for them. It does not depend on the wording around the commands.
package advice_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// incident is a problem, and what each printed command must do about it.
type incident struct {
	name string
	// open creates the database. The default is SQLite.
	open  func(*testing.T) *fixture
	stage func(*fixture)
	// problem is the finding that stage causes.
	problem problem
	// shows maps the shape of a command that only reads to texts that its output must contain.
	shows map[string][]string
	// fixes maps the shape of a command that changes something to its effect. Each gets a new database.
	fixes map[string]fix
}

// problem identifies a finding.
type problem struct {
	kind         admin.Kind
	route, topic string
}

// states maps "route/key" to the state of that message on that route.
type states map[string]outbox.State

// gone is the state of a message that a route no longer lists.
const gone outbox.State = ""

type fix struct {
	// before does what the command's comment asks for, such as "after you have fixed the cause".
	before func(*fixture)
	// then is the shape of a second command, if the advice has two steps. It is read from a new status,
	// once the first command has led to the states in between.
	then    string
	between states
	// changes are all other changes to messages.
	changes states
	// removes and resumes name a route that the command changes.
	removes, resumes string
	// alsoEnds are the problem's effects, and raises are problems that the comment announces.
	alsoEnds, raises []problem
}

func incidents() []incident {
	return slices.Concat(routeIncidents(), topicIncidents(), postgresIncidents(), adoptedIncidents(), capturedIncidents(), mysqlIncidents(), timerIncidents())
}

// concurrently is how many incidents run at a time. They mostly wait, so it exceeds the usual number
// of parallel tests.
const concurrently = 8

func TestPrintedCommands(t *testing.T) {
	var running sync.WaitGroup
	slots := make(chan struct{}, concurrently)
	run := func(name string, test func(*testing.T)) {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			t.Run(name, test)
		})
	}
	for _, in := range incidents() {
		if in.shows != nil {
			run(in.name+"/reading", in.testShows)
		}
		for shape, fix := range in.fixes {
			run(in.name+"/"+shape, func(t *testing.T) { in.testFix(t, shape, fix) })
		}
	}
	running.Wait()
}

// begin stages the incident, and returns the commands that status prints for it, by shape.
func (in incident) begin(t *testing.T, shapes ...string) (*fixture, map[string]string) {
	open := in.open
	if open == nil {
		open = onSQLite
	}
	f := open(t)
	f.addBystanders()
	in.stage(f)
	f.awaitProblem(in.problem)
	return f, f.awaitCommands(in.problem, shapes...)
}

func (in incident) testShows(t *testing.T) {
	f, commands := in.begin(t, slices.Collect(maps.Keys(in.shows))...)
	before := f.snapshot()
	for shape, texts := range in.shows {
		out := f.run(commands[shape])
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("%s does not show %s:\n%s", commands[shape], text, out)
			}
		}
		if shape != "doctor" && strings.Contains(out, bystander) {
			t.Errorf("%s shows the bystander:\n%s", commands[shape], out)
		}
	}
	f.awaitSnapshot(before, in.problem)
}

func (in incident) testFix(t *testing.T, shape string, fix fix) {
	f, commands := in.begin(t, shape)
	command := commands[shape]
	want := fix.apply(f.snapshot(), in.problem)
	if fix.before != nil {
		fix.before(f)
	}
	for placeholder, word := range f.placeholders {
		command = strings.Replace(command, " "+placeholder+" ", " "+word+" ", 1)
	}
	f.run(command)
	if fix.then != "" {
		f.await(fix.between)
		f.run(f.awaitCommands(in.problem, fix.then)[fix.then])
	}
	f.awaitSnapshot(want, fix.raises...)
	f.checkBystanderSession()
}

// apply returns the snapshot that must follow the fix.
func (x fix) apply(s snapshot, solved problem) snapshot {
	maps.Copy(s.Messages, x.between)
	maps.Copy(s.Messages, x.changes)
	maps.DeleteFunc(s.Messages, func(name string, state outbox.State) bool {
		return state == gone || strings.HasPrefix(name, x.removes+"/")
	})
	delete(s.Paused, x.removes)
	if x.resumes != "" {
		s.Paused[x.resumes] = false
	}
	for _, p := range append(x.alsoEnds, solved) {
		delete(s.Problems, p.String())
	}
	for _, p := range x.raises {
		s.Problems[p.String()] = true
	}
	return s
}

func (p problem) String() string { return string(p.kind) + " " + p.route + " " + p.topic }

func problemOf(f admin.Finding) problem {
	if strings.HasPrefix(f.Topic, bystander) {
		f.Route = "" // adopt creates a route for all topics, which is named until a relay has narrowed them
	}
	return problem{f.Kind, f.Route, f.Topic}
}

// snapshot is everything that a command could change.
type snapshot struct {
	Messages states
	// Paused has every route.
	Paused   map[string]bool
	Problems map[string]bool
}

func (f *fixture) snapshot() snapshot {
	s := snapshot{Messages: f.messages(), Paused: map[string]bool{}, Problems: map[string]bool{}}
	status := f.status()
	if status.Timers.Waiting > 0 {
		maps.Copy(s.Messages, f.timers())
	}
	for _, r := range status.Routes {
		s.Paused[r.Name] = r.Paused
	}
	for _, finding := range status.Findings(maxAge) {
		if finding.Kind != storefindings.KindSnapshot { // it depends on the machine's speed
			s.Problems[problemOf(finding).String()] = true
		}
	}
	return s
}

// awaitSnapshot waits for the snapshot. Of its problems, only the lasting ones and the bystander's
// unrouted topic must still be there, because a busy machine causes passing ones, such as a lost lease.
func (f *fixture) awaitSnapshot(want snapshot, lasting ...problem) {
	f.Helper()
	lasting = append(lasting, stray)
	f.eventually("the outbox is as expected", func() error {
		got := f.snapshot()
		for name := range want.Problems {
			mustLast := slices.ContainsFunc(lasting, func(p problem) bool { return p.String() == name })
			if !mustLast {
				got.Problems[name] = true
			}
		}
		diff := cmp.Diff(want, got)
		return programs.Unless(diff == "", "-want +got:\n%s", diff)
	})
}
