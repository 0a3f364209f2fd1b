// Command testreport reads the output of `go test -json`. It prints one line for each package,
// and the output of failed tests. At the end it prints the slowest packages, every skipped test
// with its reason, every failure, and the line "N passed, N failed, N skipped".
//
//	go test -json ./... | testreport -skips test/skips.txt
//
// Files that are named as arguments are read side by side instead of the standard input.
//
// Without a list of skips, it prints only how many tests were skipped for each reason.
//
// It exits with 1 if a test failed, if a package did not build or run, or if no test ran. With
// CI=true it also exits with 1 if a test was skipped that is not in the given list of skips.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
)

func main() {
	module := flag.String("module", "github.com/postrider/postrider", "module path that the list of skips leaves out")
	skips := flag.String("skips", "", "file that lists the tests which may be skipped")
	verbose := flag.Bool("v", false, "also print what passing tests printed")
	var before []string
	flag.Func("failed", "something that failed before the tests and counts as a failure; may be repeated", func(what string) error {
		before = append(before, what)
		return nil
	})
	flag.Parse()
	r := newReport(os.Stdout)
	r.verbose, r.unfit, r.strict = *verbose, before, os.Getenv("CI") == "true"
	inputs := []io.Reader{os.Stdin}
	if flag.NArg() > 0 {
		inputs = nil
	}
	for _, name := range flag.Args() {
		f, err := os.Open(name)
		if err != nil {
			fmt.Fprintln(os.Stderr, "testreport:", err)
			os.Exit(1)
		}
		inputs = append(inputs, f)
	}
	code, err := r.run(*module, *skips, inputs...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
	}
	os.Exit(code)
}

func (r *report) run(module, skipsPath string, inputs ...io.Reader) (code int, err error) {
	out := r.out
	var list []allowed
	if skipsPath != "" {
		text, err := os.ReadFile(skipsPath)
		if err != nil {
			return 1, err
		}
		if list, err = parseSkips(string(text)); err != nil {
			return 1, fmt.Errorf("%s: %w", skipsPath, err)
		}
	}
	if err := r.readAll(inputs); err != nil {
		return 1, err
	}

	r.printSlowest(module)
	var fine, wrong []string
	if skipsPath != "" {
		fine, wrong = judge(module, list, r.skipped)
	} else {
		r.printSkipsByReason()
	}
	for _, line := range fine {
		fmt.Fprintf(out, "skipped as listed: %s\n", line)
	}
	for _, line := range wrong {
		if r.strict {
			fmt.Fprintf(out, "SKIPPED WITHOUT BEING LISTED: %s\n", line)
		} else {
			fmt.Fprintf(out, "skipped: %s\n", line)
		}
	}
	for _, t := range r.failed {
		fmt.Fprintf(out, "FAILED: %s %s\n", t.pkg, t.name)
	}
	for _, line := range r.unfit {
		fmt.Fprintf(out, "FAILED: %s\n", line)
	}
	if len(r.passed) == 0 {
		fmt.Fprintln(out, "FAILED: no test passed")
	}
	// Failures outside of tests count too. Otherwise the line would look as if nothing had
	// failed.
	failed := len(r.failed) + len(r.unfit)
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", len(r.passed), failed, len(r.skipped))
	if failed > 0 || r.strict && len(wrong) > 0 || len(r.passed) == 0 {
		return 1, nil
	}
	return 0, nil
}
