//go:build linux

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMeasureCountsAProcessThatOutlivesItsParent(t *testing.T) {
	// The orphan computes until the kernel ends it for having used one second of CPU time.
	script := `(ulimit -t 1; while :; do :; done) & exit 3`
	code, cpu, err := measure([]string{"sh", "-c", script}, time.Hour, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if code != 3 {
		t.Errorf("exit code %d, want 3", code)
	}
	if cpu < 500*time.Millisecond {
		t.Errorf("CPU time %v, want the orphan's second", cpu)
	}
}

func TestMeasureFailsACommandThatWasKilled(t *testing.T) {
	code, _, err := measure([]string{"sh", "-c", "kill -KILL $$"}, time.Hour, time.Hour)
	if code != 137 || err != nil {
		t.Errorf("exit code %d, error %v; want 137", code, err)
	}
}

func TestMeasureFailsIfAProcessKeepsTheOutput(t *testing.T) {
	// The orphan runs until the test deletes its folder.
	script := `(while [ -d "$0" ]; do sleep 0.05; done) &`
	dir := filepath.Join(t.TempDir(), "running")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	_, _, err := measure([]string{"sh", "-c", script, dir}, 0, time.Millisecond)
	if err == nil || !strings.Contains(err.Error(), "still runs") {
		t.Errorf("the error is %v", err)
	}
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	// The call still reaps children. It would take those of the next test.
	for {
		if _, err := syscall.Wait4(-1, nil, 0, nil); errors.Is(err, syscall.ECHILD) {
			break
		}
	}
}
