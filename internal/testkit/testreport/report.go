package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// event is one line of `go test -json`; see go doc test2json and go doc buildjson.
type event struct {
	Action     string
	Package    string
	ImportPath string // only for build-output and build-fail
	Test       string
	Time       time.Time
	Elapsed    float64 // seconds
	Output     string
}

// test identifies one test, or a package if the name is empty.
type test struct{ pkg, name string }

// slowPackage is the time in seconds from which a package is reported as slow.
const slowPackage = 30

// report collects the results of a run.
type report struct {
	out     io.Writer
	verbose bool
	strict  bool // a skip that is not in the list fails the run

	mu     sync.Mutex        // guards what follows while inputs are read
	output map[test][]string // what each test printed; deleted once it has passed
	open   map[test]bool     // tests that have started and not ended
	unfit  []string          // failures outside of tests: packages that did not build or run

	passed, failed []test
	skipped        []skip
	took           map[string]float64   // seconds by package
	began          map[string]time.Time // when a package's first test began
}

// skip is a skipped test with its reason.
type skip struct {
	test
	said string
}

func newReport(out io.Writer) *report {
	return &report{out: out, output: map[test][]string{}, open: map[test]bool{}, took: map[string]float64{}, began: map[string]time.Time{}}
}

// readAll reads whole runs, side by side. It prints a line for each package when the package
// ends, and the output of each failed test.
func (r *report) readAll(inputs []io.Reader) error {
	errs := make([]error, len(inputs))
	var reading sync.WaitGroup
	for i, in := range inputs {
		reading.Go(func() { errs[i] = r.read(in) })
	}
	reading.Wait()
	// A test that has started but not ended was cut off, usually by a crash.
	for t := range r.open {
		if t.name != "" {
			r.failed = append(r.failed, t)
			fmt.Fprintf(r.out, "--- CUT OFF: %s %s\n", t.pkg, t.name)
		}
	}
	return errors.Join(errs...)
}

func (r *report) read(in io.Reader) error {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			r.addLine(line)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (r *report) addLine(line []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var e event
	if line[0] == '{' && json.Unmarshal(line, &e) == nil && e.Action != "" {
		r.add(e)
	} else {
		fmt.Fprintf(r.out, "%s", line) // output of the go command itself
	}
}

func (r *report) add(e event) {
	t := test{e.Package, e.Test}
	switch e.Action {
	case "start", "run":
		r.open[t] = true
		if e.Action == "run" && r.began[t.pkg].IsZero() {
			r.began[t.pkg] = e.Time
		}
	case "output":
		r.output[t] = append(r.output[t], e.Output)
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "build-fail":
		r.unfit = append(r.unfit, e.ImportPath+" does not build")
	case "pass", "fail", "skip":
		delete(r.open, t)
		if t.name == "" {
			r.endPackage(t, e)
		} else {
			r.endTest(t, e)
		}
	}
}

func (r *report) endTest(t test, e event) {
	switch e.Action {
	case "pass":
		r.passed = append(r.passed, t)
		if r.verbose {
			r.show("PASS", t, e)
		}
	case "fail":
		r.failed = append(r.failed, t)
		r.show("FAIL", t, e)
	case "skip":
		r.skipped = append(r.skipped, skip{t, reasonIn(r.output[t])})
	}
	delete(r.output, t)
}

// show prints a test and its output, without the lines of the test runner.
func (r *report) show(word string, t test, e event) {
	fmt.Fprintf(r.out, "--- %s: %s %s (%.2fs)\n", word, t.pkg, t.name, e.Elapsed)
	for _, line := range r.output[t] {
		if text := strings.TrimSpace(line); !strings.HasPrefix(text, "=== ") && !strings.HasPrefix(text, "--- "+word+": "+t.name+" ") {
			fmt.Fprint(r.out, line)
		}
	}
}

func (r *report) endPackage(t test, e event) {
	if began := r.began[t.pkg]; !began.IsZero() {
		e.Elapsed = e.Time.Sub(began).Seconds() // without the wait in testqueue
	}
	r.took[t.pkg] = e.Elapsed
	switch {
	case e.Action == "skip":
		fmt.Fprintf(r.out, "-    %s (no tests)\n", t.pkg)
	case e.Action == "pass":
		fmt.Fprintf(r.out, "ok   %s %.1fs\n", t.pkg, e.Elapsed)
	default:
		ofTests := func(x test) bool { return x.pkg == t.pkg && x.name != "" }
		if !slices.ContainsFunc(r.failed, ofTests) {
			r.unfit = append(r.unfit, t.pkg+" failed outside its tests")
		}
		// A panic, a data race or a time-out is in the output of the package, not of a test.
		fmt.Fprintf(r.out, "FAIL %s %.1fs\n%s", t.pkg, e.Elapsed, strings.Join(r.output[t], ""))
		for open := range r.open {
			if ofTests(open) {
				fmt.Fprintf(r.out, "--- while %s ran:\n%s", open.name, strings.Join(r.output[open], ""))
			}
		}
	}
	delete(r.output, t)
}

// printSlowest prints the packages that took the most time. These are the first place to look
// for a faster run.
func (r *report) printSlowest(module string) {
	slow := slices.DeleteFunc(slices.Collect(maps.Keys(r.took)), func(pkg string) bool { return r.took[pkg] < slowPackage })
	slices.SortFunc(slow, func(a, b string) int { return cmp.Compare(r.took[b], r.took[a]) })
	for _, pkg := range slow[:min(len(slow), 10)] {
		fmt.Fprintf(r.out, "slow: %s %.0f s\n", strings.TrimPrefix(pkg, module+"/"), r.took[pkg])
	}
}

func (r *report) printSkipsByReason() {
	counts := map[string]int{}
	for _, s := range r.skipped {
		counts[s.said]++
	}
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(r.out, "skipped %d: %s\n", counts[reason], reason)
	}
}

// reasonIn returns the reason that a skipped test printed last: "    file_test.go:12: reason".
func reasonIn(output []string) string {
	var said []string
	for _, line := range output {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "=== ") || strings.HasPrefix(line, "--- ") {
			continue
		}
		if _, after, ok := strings.Cut(line, ".go:"); ok {
			if _, text, ok := strings.Cut(after, ": "); ok {
				line, said = text, nil
			}
		}
		said = append(said, line)
	}
	return strings.Join(said, " ")
}
