package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// In real time, the machine can stall. The run measures that, and records it like a freeze. A slow statement shows no
// stall, because it may have waited for a lock of the relay's own making.

// noteStall records a fault if a brief pause has taken so long that a statement may time out.
func (p *process) noteStall(began time.Duration) {
	w := p.w
	stall := span{began, w.now()}
	if w.fakeTime || !w.timed || stall.length() < w.scale(w.plan.lease())/4 {
		return
	}
	w.logf("%s has stalled for %v", p.name, stall.length())
	w.locked(func() {
		p.faults, p.disabled = append(p.faults, stall), append(p.disabled, stall)
		w.stalls++
	})
}

// watchStalls measures how late the process gets the CPU, until it exits.
func (p *process) watchStalls() {
	for !p.w.fakeTime && p.running() != nil {
		began := p.w.now()
		if !backoff.Pause(p.w.ctx, 50*time.Millisecond) {
			return
		}
		p.noteStall(began)
	}
}
