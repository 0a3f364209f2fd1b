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

	"github.com/postrider/postrider/internal/testkit/testsize"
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

// test identifies one test, or a package if the name is empty. Two inputs can each have a part of a package's tests.
type test struct {
	input     int
	pkg, name string
}

func (t test) ofPackage() test { return test{t.input, t.pkg, ""} }

// costliestPackages is how many packages the summary names.
const costliestPackages = 5

// report collects the results of a run.
type report struct {
	out     io.Writer
	verbose bool
	strict  bool // a skip fails the run, unless the test is left to `make matrix` or `make soak`

	mu     sync.Mutex        // guards what follows while inputs are read
	output map[test][]string // what each test printed; deleted once it has passed
	open   map[test]bool     // tests that have started and not ended
	unfit  []string          // failures outside of tests: packages that did not build or run

	passed, failed []test
	skipped        []skip
	cpu            map[test]float64   // CPU seconds by package, if it ran in testqueue
	began          map[test]time.Time // when a package's first test began
}

// skip is a skipped test with its reason.
type skip struct {
	test
	said string
}

func newReport(out io.Writer) *report {
	return &report{out: out, output: map[test][]string{}, open: map[test]bool{}, cpu: map[test]float64{}, began: map[test]time.Time{}}
}

// readAll reads whole runs, side by side. It prints a line for each package when the package
// ends, and the output of each failed test.
func (r *report) readAll(inputs []io.Reader) error {
	errs := make([]error, len(inputs))
	var reading sync.WaitGroup
	for i, in := range inputs {
		reading.Go(func() { errs[i] = r.read(i, in) })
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

func (r *report) read(input int, in io.Reader) error {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			r.addLine(input, line)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (r *report) addLine(input int, line []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var e event
	if line[0] == '{' && json.Unmarshal(line, &e) == nil && e.Action != "" {
		r.add(input, e)
	} else {
		fmt.Fprintf(r.out, "%s", line) // output of the go command itself
	}
}

func (r *report) add(input int, e event) {
	t := test{input, e.Package, e.Test}
	switch e.Action {
	case "start", "run":
		r.open[t] = true
		if e.Action == "run" && r.began[t.ofPackage()].IsZero() {
			r.began[t.ofPackage()] = e.Time
		}
	case "output":
		var cpu float64
		if _, err := fmt.Sscanf(e.Output, "testqueue: %f CPU seconds", &cpu); err == nil {
			r.cpu[t.ofPackage()] = cpu
			return
		}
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
	if began := r.began[t]; !began.IsZero() {
		e.Elapsed = e.Time.Sub(began).Seconds() // without the wait in testqueue
	}
	took := fmt.Sprintf("%.1fs", e.Elapsed)
	if cpu, ok := r.cpu[t]; ok {
		took += fmt.Sprintf(", CPU %.1fs", cpu)
	}
	switch {
	case e.Action == "skip":
		fmt.Fprintf(r.out, "-    %s (no tests)\n", t.pkg)
	case e.Action == "pass":
		fmt.Fprintf(r.out, "ok   %s %s\n", t.pkg, took)
	default:
		ofTests := func(x test) bool { return x.ofPackage() == t && x.name != "" }
		if !slices.ContainsFunc(r.failed, ofTests) {
			r.unfit = append(r.unfit, t.pkg+" failed outside its tests")
		}
		// A panic, a data race or a time-out is in the output of the package, not of a test.
		fmt.Fprintf(r.out, "FAIL %s %s\n%s", t.pkg, took, strings.Join(r.output[t], ""))
		for open := range r.open {
			if ofTests(open) {
				fmt.Fprintf(r.out, "--- while %s ran:\n%s", open.name, strings.Join(r.output[open], ""))
			}
		}
	}
	delete(r.output, t)
}

// printCPU prints the CPU time of all tests, and the packages that took the most. These are the
// first place to look for a faster run.
func (r *report) printCPU() {
	if len(r.cpu) == 0 {
		return
	}
	var total float64
	cpu := map[string]float64{}
	for t, seconds := range r.cpu {
		total += seconds
		cpu[t.pkg] += seconds
	}
	fmt.Fprintf(r.out, "CPU of the tests and their servers: %.0fs\n", total)
	packages := slices.SortedFunc(maps.Keys(cpu), func(a, b string) int { return cmp.Compare(cpu[b], cpu[a]) })
	for _, pkg := range packages[:min(len(packages), costliestPackages)] {
		fmt.Fprintf(r.out, "%6.0fs %s\n", cpu[pkg], pkg)
	}
}

// printSkips prints how many tests were skipped for each reason. It names the skips that fail the
// run, and returns their number.
func (r *report) printSkips() (forbidden int) {
	counts := map[string]int{}
	for _, s := range r.skipped {
		if r.strict && s.said != testsize.MatrixOnly && s.said != testsize.SoakOnly {
			fmt.Fprintf(r.out, "FAILED: %s %s was skipped: %s\n", s.pkg, s.name, s.said)
			forbidden++
			continue
		}
		counts[s.said]++
	}
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(r.out, "skipped %d: %s\n", counts[reason], reason)
	}
	return forbidden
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
