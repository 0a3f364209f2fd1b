// Command testreport reads the output of `go test -json`. It prints one line for each package,
// and the output of failed tests. At the end it prints the packages that took the most CPU time,
// the reasons for skipped tests, every failure, and the line "N passed, N failed, N skipped".
//
//	go test -json ./... | testreport
//
// Files that are named as arguments are read side by side instead of the standard input. CPU times
// come from testqueue.
//
// It exits with 1 if a test failed, if a package did not build or run, or if no test ran. With
// CI=true and a size in POSTRIDER_TEST_SIZE, a skipped test counts as a failure too, unless
// testsize.Matrix or testsize.Soak skipped it.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func main() {
	verbose := flag.Bool("v", false, "also print what passing tests printed")
	flag.Parse()
	r := newReport(os.Stdout)
	r.verbose = *verbose
	r.strict = os.Getenv("CI") == "true" && !testsize.Quick()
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
	code, err := r.run(inputs...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
	}
	os.Exit(code)
}

func (r *report) run(inputs ...io.Reader) (code int, err error) {
	if err := r.readAll(inputs); err != nil {
		return 1, err
	}

	r.printCPU()
	forbiddenSkips := r.printSkips()
	for _, t := range r.failed {
		fmt.Fprintf(r.out, "FAILED: %s %s\n", t.pkg, t.name)
	}
	for _, line := range r.unfit {
		fmt.Fprintf(r.out, "FAILED: %s\n", line)
	}
	if len(r.passed) == 0 {
		fmt.Fprintln(r.out, "FAILED: no test passed")
	}
	// Failures outside of tests count too. Otherwise the line would look as if nothing had
	// failed.
	failed := len(r.failed) + len(r.unfit) + forbiddenSkips
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", len(r.passed), failed, len(r.skipped)-forbiddenSkips)
	if failed > 0 || len(r.passed) == 0 {
		return 1, nil
	}
	return 0, nil
}
