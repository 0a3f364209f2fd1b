package aside

// If an operator discards a message that closes its key, the store hands it out, so that the key goes on.
// Any other parked message disappears silently. An audit finds those by comparing the Record with the store.

// needsAudit reports whether the entry's row may disappear without an event.
func (e entry) needsAudit() bool {
	closesKey := e.key != nil && e.arrival == 0
	return e.state.pending() && !closesKey
}

// NeedsAudit reports whether an audit could find anything.
func (r *Record) NeedsAudit() bool { return r.silent > 0 }

// BeginAudit starts an audit. Commit the outcomes so far, call Confirm for each pending row of the store, and
// then call EndAudit. Other events may come in between.
func (r *Record) BeginAudit() { r.audit++ }

// Confirm records that a message is parked as pending in the store.
func (r *Record) Confirm(seq int64) {
	e, ok := r.entries[seq]
	if ok {
		e.audit = r.audit
		r.entries[seq] = e
	}
}

// EndAudit ends the messages whose rows are gone, and returns their numbers.
func (r *Record) EndAudit() (gone []int64) {
	for seq, e := range r.entries {
		if e.needsAudit() && e.audit != r.audit {
			r.End(seq)
			gone = append(gone, seq)
		}
	}
	return gone
}
