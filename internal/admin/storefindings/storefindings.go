// Package storefindings words the findings that only a store can make. Its functions need no database,
// so tests can render all of them.
//
// The Next of a finding has all its steps in order, also the statement that is its Mend.
package storefindings

import (
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
)

// The kinds of findings that package admin does not name.
const (
	KindAdopted  admin.Kind = "adopted"
	KindCaptured admin.Kind = "captured"
	KindHidden   admin.Kind = "hidden"
	KindReadOnly admin.Kind = "read_only"
	KindSlot     admin.Kind = "slot"
	KindSnapshot admin.Kind = "snapshot"
)

// describe returns a finding whose text is the title, followed by the detail, a phrase.Fact.
func describe(kind admin.Kind, title, detail string, steps ...phrase.Step) admin.Finding {
	return withSteps(withText(admin.Finding{Kind: kind, Title: title}, phrase.Fact(detail)), steps...)
}

// bad is describe for a finding that needs an operator.
func bad(kind admin.Kind, title, detail string, steps ...phrase.Step) admin.Finding {
	f := describe(kind, title, detail, steps...)
	f.Bad = true
	return f
}

// withText sets the Text. The Title must be set before.
func withText(f admin.Finding, sentences ...phrase.Sentence) admin.Finding {
	f.Text, f.Sentences = phrase.Describe(phrase.Description{Title: f.Title, Sentences: sentences})
	return f
}

// withSteps adds steps to Next.
func withSteps(f admin.Finding, steps ...phrase.Step) admin.Finding {
	f.Next = phrase.Advise(f.Next, steps...)
	return f
}

// fixedBy makes a statement the finding's Mend, and its last step so far.
func fixedBy(f admin.Finding, statement, comment string) admin.Finding {
	f.Mend = cmdline.SQL(statement)
	return withSteps(f, phrase.SQL(statement, comment))
}

// PostgreSQL and MySQL share these texts.
const (
	lockEffect = "Messages wait until its transaction ends, and are then sent automatically. No message is lost, but those that were in flight may be sent twice."
	lockStep   = "Let the session finish its transaction. End the session only if you cannot wait."

	inboxTitle  = "a consumer is slow or frozen while it handles a message"
	inboxEffect = "No other consumer can handle that message until this transaction ends. No message is lost."
	inboxStep   = "Wait if the consumer is only slow. If it is frozen, restart its worker process, and check that the handler has a timeout. " +
		"End the session only if it outlasts that process: that frees the lock, but does not end a hung call."

	timerTitle = "an open transaction has replaced or cancelled a timer"
	timerStep  = "Let the session finish its transaction. End the session only if you cannot wait: that undoes its change, so the timer fires."

	readOnlyEffect = "Relays must write to the database, so they send nothing. No message is lost."
	switchoverStep = "After a failover or switchover, give the relays and this command the new primary's URL."
)

func lockTitle(what string) string { return "a database session blocks " + what }
