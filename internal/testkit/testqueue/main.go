//go:build unix

// Command testqueue starts a package's tests when the machine has time for them, and prints their
// CPU time for testreport:
//
//	go test -exec "testqueue FOLDER 300ms" ./...
//
// Some packages keep every processor busy, and others mostly wait, so no fixed number of packages
// fits. With too many, tests miss their deadlines. They also need more processor time, because
// their relays and browsers work for as long as they wait.
//
// All commands with the same folder share one queue. A package starts when the processors have
// been idle for the given time in all, within two seconds.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// window is the time within which idle time adds up.
const window = 2 * time.Second

// serverExitTimeout limits the wait for the servers that end after the tests.
const serverExitTimeout = 5 * time.Second

// leakTimeout is the time after which a process that has the tests' output open counts as leaked.
const leakTimeout = time.Minute

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: testqueue FOLDER IDLE COMMAND [ARGUMENT ...]")
		os.Exit(2)
	}
	code, err := run(os.Args[1], os.Args[2], os.Args[3:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "testqueue:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func run(folder, idle string, command []string) (code int, err error) {
	enoughIdle, err := time.ParseDuration(idle)
	if err != nil {
		return 0, err
	}
	if err := waitForTurn(folder, enoughIdle); err != nil {
		return 0, err
	}
	code, cpu, err := measure(command, serverExitTimeout, leakTimeout)
	if err != nil {
		return 0, err
	}
	fmt.Printf("testqueue: %.1f CPU seconds\n", cpu.Seconds())
	return code, nil
}

// waitForTurn returns when this process may run its tests, and records it as running.
func waitForTurn(folder string, enoughIdle time.Duration) error {
	turn, err := os.Create(filepath.Join(folder, "turn"))
	if err != nil {
		return err
	}
	defer turn.Close()
	// This call waits in the kernel. Asking again and again would take time from the tests.
	if err := syscall.Flock(int(turn.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	// As many packages as there are processors may always run, whatever else the machine does.
	began, before := time.Now(), idleTime()
	for before >= 0 && running(folder) >= runtime.NumCPU() && idleTime()-before < enoughIdle {
		if time.Since(began) > window {
			began, before = time.Now(), idleTime()
		}
		time.Sleep(window / 40)
	}
	return os.WriteFile(filepath.Join(folder, strconv.Itoa(os.Getpid())), nil, 0o600)
}

// running counts the commands that have started and not ended. Each has a file with its pid as the
// name.
func running(folder string) (n int) {
	entries, _ := os.ReadDir(folder) // without the folder nobody has to wait
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		switch {
		case err != nil:
		case syscall.Kill(pid, 0) == nil:
			n++
		default:
			_ = os.Remove(filepath.Join(folder, entry.Name())) // or another process may get the pid
		}
	}
	return n
}

// idleTime returns how long all processors together have been idle since the machine started. It is
// negative if the system does not tell.
func idleTime() time.Duration {
	text, _ := os.ReadFile("/proc/uptime")
	var up, idle float64
	if _, err := fmt.Sscan(string(text), &up, &idle); err != nil {
		return -1
	}
	return time.Duration(idle * float64(time.Second))
}
