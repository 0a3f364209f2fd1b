package storetext

// PostgreSQL and MySQL share these texts.
const (
	lockEffect = "Messages wait until its transaction ends, and are then sent automatically. No message is lost, but those that were in flight may be sent twice."
	lockStep   = "Let the session finish its transaction. End the session only if you cannot wait."

	inboxTitle  = "a consumer is slow or frozen while it handles a message"
	inboxEffect = "No other consumer can handle that message until this transaction ends. No message is lost."
	inboxStep   = "Wait if the consumer is only slow. If it is frozen, stop its process or end its session. The message is then handled again."

	timerTitle = "an open transaction has replaced or cancelled a timer"
	timerStep  = "Let the session finish its transaction. End the session only if you cannot wait: that undoes its change, so the timer fires."

	readOnlyEffect = "Relays must write to the database, so they send nothing. No message is lost."
	switchoverStep = "After a failover or switchover, give the relays and this command the new primary's URL."
)

func lockTitle(what string) string { return "a database session blocks " + what }
