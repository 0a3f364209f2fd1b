package page

import (
	"context"
	"net/http"
	"time"
)

// DeadLetters are the messages that the services have given up on.
type DeadLetters interface {
	// List returns some letters of each queue.
	List(ctx context.Context) ([]DeadLetter, error)
	// Clear deletes all.
	Clear(ctx context.Context) error
}

// DeadLetter is one of them.
type DeadLetter struct {
	Queue, Payload string
	At             time.Time // when it was sent
}

func (p *Page) listDeadLetters(w http.ResponseWriter, r *http.Request) {
	letters, err := p.config.DeadLetters.List(r.Context())
	if err != nil {
		p.fail(w, r, err)
		return
	}
	view := p.config.Source.View()
	p.show(w, r, http.StatusOK, "dead-letters", struct {
		Letters []DeadLetter
		Total   int
	}{letters, view.deadLetters()})
}

func (p *Page) clearDeadLetters(w http.ResponseWriter, r *http.Request) {
	if err := p.config.DeadLetters.Clear(r.Context()); err != nil {
		p.fail(w, r, err)
		return
	}
	http.Redirect(w, r, "/#picture-title", http.StatusSeeOther)
}
