package postrider

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/relay"
)

// runningWorkers are the workers of this process whose Run has claimed their handlers' names. Each has a current run.
var runningWorkers struct {
	sync.Mutex
	all []*Worker
}

// claimNames returns an error if another worker has other functions under one of this worker's names.
// Workers share the messages of a name, so each function would miss some. The same functions are
// allowed, as they are in another process. So is the successor of a worker that is stopping.
func (w *Worker) claimNames() error {
	runningWorkers.Lock()
	defer runningWorkers.Unlock()
	for _, other := range runningWorkers.all {
		if other.pool != w.pool || other.plan.Schema.Name() != w.plan.Schema.Name() || other.current.Load().isStopping() {
			continue
		}
		for name, mine := range w.sources {
			if theirs, has := other.sources[name]; has && !slices.Equal(mine, theirs) {
				return fmt.Errorf("postrider: handler %q is %s here, and %s in another worker of this process, so each would get only some of the messages: give each handler its own name",
					name, strings.Join(mine, ", "), strings.Join(theirs, ", "))
			}
		}
	}
	runningWorkers.all = append(runningWorkers.all, w)
	return nil
}

func (w *Worker) releaseNames() {
	runningWorkers.Lock()
	defer runningWorkers.Unlock()
	runningWorkers.all = slices.DeleteFunc(runningWorkers.all, func(other *Worker) bool { return other == w })
}

// sourcesByRoute returns the sorted sources of each route's functions. It leaves out the handlers that a broker feeds.
func sourcesByRoute(plan typed.Plan, definitions []typed.Definition) map[string][]string {
	sources := map[string][]string{}
	for _, d := range definitions {
		if d.Source != "" && slices.ContainsFunc(plan.Routes, func(r relay.Route) bool { return r.Name == d.Name }) {
			sources[d.Name] = slices.Compact(slices.Sorted(slices.Values(append(sources[d.Name], d.Source))))
		}
	}
	return sources
}

// sourceOf says where a function is written, or returns "" for nil. Its address or name would not do:
// the compiler copies a function literal when it inlines the function around it.
func sourceOf(function any) string {
	value := reflect.ValueOf(function)
	if !value.IsValid() || value.IsNil() {
		return ""
	}
	code := runtime.FuncForPC(value.Pointer())
	if method, isBound := strings.CutSuffix(code.Name(), "-fm"); isBound { // the compiler's wrapper has no line
		return method
	}
	file, line := code.FileLine(code.Entry())
	return fmt.Sprintf("%s:%d", file, line)
}
