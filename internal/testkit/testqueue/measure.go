//go:build unix

package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// measure runs a command. It returns its exit code, and the CPU time of all processes that it started.
// After the command has ended, it waits at most orphanTimeout for the others. It is an error if one of them has the
// command's output open for leakTimeout after that.
func measure(command []string, orphanTimeout, leakTimeout time.Duration) (code int, cpu time.Duration, err error) {
	cmd := exec.Command(command[0], command[1:]...)
	output, printed, err := os.Pipe()
	if err != nil {
		return 0, 0, err
	}
	defer output.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, printed, printed
	if cmd.SysProcAttr, err = supervise(); err != nil {
		return 0, 0, err
	}
	if err := errors.Join(cmd.Start(), printed.Close()); err != nil {
		return 0, 0, err
	}
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(os.Stdout, output)
		copied <- err
	}()

	exited := make(chan syscall.WaitStatus, 1)
	allExited := make(chan struct{})
	go func() {
		defer close(allExited)
		reapChildren(cmd.Process.Pid, exited)
	}()
	status := <-exited
	select {
	case <-allExited:
	case <-time.After(orphanTimeout):
	}

	select {
	case err = <-copied:
	case <-time.After(leakTimeout):
		err = errors.New("a process that the tests have started still runs, and has their output open")
	}
	if err != nil {
		return 0, 0, err
	}

	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage); err != nil {
		return 0, 0, err
	}
	return exitCode(status), time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), nil
}

// reapChildren waits for children until there is none. It sends the status of the one with this pid.
func reapChildren(pid int, exited chan<- syscall.WaitStatus) {
	for {
		var status syscall.WaitStatus
		child, err := syscall.Wait4(-1, &status, 0, nil)
		if errors.Is(err, syscall.ECHILD) {
			return
		}
		if child == pid {
			exited <- status
			pid = 0 // another process may get the number
		}
	}
}

// exitCode reports a death by a signal as shells do.
func exitCode(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
