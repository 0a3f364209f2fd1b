package storage

// Member is a running relay.
type Member struct {
	// Owner is the relay's Config.Owner.
	Owner string
	// Routes are the names of the relay's routes, in any order.
	Routes []string
}

// Roster lists the relays that work on a store.
type Roster struct {
	// Members are the running relays, in the order in which they joined. Every relay gets
	// the same order.
	Members []Member
	// Paused are the names of the paused routes. No relay reads them.
	Paused []string
}
