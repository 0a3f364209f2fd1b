package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// process is a contender at work.
type process struct {
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	stderr  bytes.Buffer
	count   atomic.Int64 // messages so far
	ready   chan struct{}
	results chan string   // as JSON
	done    chan struct{} // closed when it has ended
	err     error         // why it has ended
}

// startProcess starts a build of this program for one contender.
func startProcess(ctx context.Context, program string) (p *process, err error) {
	p = &process{cmd: exec.CommandContext(ctx, program, runOneCommand), ready: make(chan struct{}, 1), results: make(chan string, 1), done: make(chan struct{})}
	p.cmd.Stderr = &p.stderr
	if p.stdin, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go p.listen(stdout)
	return p, nil
}

// prepare gives the process a job, and waits until it is ready.
func (p *process) prepare(j job) error {
	p.count.Store(0)
	if err := json.NewEncoder(p.stdin).Encode(j); err != nil {
		return err
	}
	select {
	case <-p.ready:
		return nil
	case <-p.done:
		return fmt.Errorf("%s: %w", j.Contender, p.err)
	}
}

func (p *process) tell(line string) error {
	_, err := io.WriteString(p.stdin, line+"\n")
	return err
}

// listen reads what the process says until it ends.
func (p *process) listen(stdout io.Reader) {
	defer close(p.done)
	for lines := bufio.NewReader(stdout); ; { // a result can be a long line
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		what, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch what {
		case "ready":
			p.ready <- struct{}{}
		case "count":
			n, _ := strconv.ParseInt(rest, 10, 64)
			p.count.Store(n)
		case "result":
			p.results <- rest
		}
	}
	err := cmp.Or(p.cmd.Wait(), io.ErrUnexpectedEOF)
	p.err = fmt.Errorf("it ended without a result (%w):\n%s", err, strings.TrimSpace(p.stderr.String()))
}

// wait returns what the process measured, once it has stopped.
func (p *process) wait(ctx context.Context) (out outcome, err error) {
	timer := time.NewTimer(stopPatience)
	defer timer.Stop()
	select {
	case text := <-p.results:
		err = json.Unmarshal([]byte(text), &out)
		return out, err
	case <-p.done:
		return out, p.err
	case <-timer.C:
		p.kill()
		return outcome{}, errors.New("it did not stop")
	case <-ctx.Done():
		p.kill()
		return outcome{}, ctx.Err()
	}
}

// stopPatience is how long a contender may take to finish what it has begun.
const stopPatience = time.Minute

// kill ends the process, if it still runs.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.done
}
