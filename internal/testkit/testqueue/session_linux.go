package main

import (
	"runtime"
	"syscall"
)

// ownSession gives this process, and what it starts, a fair share of the processors.
//
// Linux divides the processors among sessions, and only then among their threads: see "The
// autogroup feature" in sched(7). Each connection of PostgreSQL is a session. If all tests together
// were one more, a few busy connections would stall them for ten seconds.
//
// Signals for the caller's process group no longer arrive, so the process ends with its parent.
func ownSession() error {
	runtime.LockOSThread() // the signal is a setting of the thread, which must also call exec
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_PDEATHSIG, uintptr(syscall.SIGTERM), 0); errno != 0 {
		return errno
	}
	_, err := syscall.Setsid()
	return err
}
