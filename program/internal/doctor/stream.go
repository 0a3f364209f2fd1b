package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

// wantsStream reports whether somebody has asked for WAL streaming: in the configuration, or by
// creating the publication. Otherwise relays poll, and what a stream would lack is no problem.
func (f *facts) wantsStream() bool {
	c := f.Config
	if c.Source == config.SourcePoll {
		return false
	}
	return c.Source == config.SourceWAL || c.WAL.Publication != "" || c.WAL.Slot != "" || f.publication.is.Exists
}

// hindrance reports why the WAL cannot be streamed, and adds the effect.
func (f *facts) hindrance(cause string, mend ...phrase.Step) []Result {
	if f.Config.Source == config.SourceWAL {
		return f.streamProblem(cause+". The configuration requires streaming (source: wal), so a relay exits at startup.", mend...)
	}
	return f.streamProblem(cause+". "+polled, mend...)
}

// streamProblem is an error if the configuration requires streaming, and otherwise a warning.
func (f *facts) streamProblem(text string, mend ...phrase.Step) []Result {
	if f.Config.Source == config.SourceWAL {
		return wrong(text, mend...)
	}
	return warning(text, mend...)
}

// pollOrRestart returns the steps for a setting that only streaming needs, and that takes a restart.
func (f *facts) pollOrRestart(name, value string) []phrase.Step {
	const poll = "Streaming is optional. To avoid a restart of the database, set source: poll in the configuration file. If you need streaming:"
	return append([]phrase.Step{phrase.Say(poll)}, f.setting(name, value, true)...)
}

// polled is the effect of a problem that prevents the stream.
const polled = "Relays poll instead, which delivers every message with slightly higher latency."

// checkSource reports that the settings want no stream, and finds the slot of an earlier one.
func checkSource(f *facts) []Result {
	if f.has&stream != 0 {
		return nil
	}
	found := fine("relays poll for new messages, as configured (source: poll)")
	if name, ours := f.ownSlot(); ours != nil {
		text := fmt.Sprintf("the relays' slot %s is not needed for polling, but retains %s of WAL. An unused slot can fill the database's disk.", name, retained(ours))
		found = append(found, named("slot", warning(text, phrase.Say("When all relays run with source: poll, drop the slot:"), dropOwnSlot(name)))...)
	}
	return found
}

// checkWALLevel checks whether the server writes what a stream needs.
func checkWALLevel(f *facts) []Result {
	level := f.server.is.WALLevel
	switch {
	case level == "logical":
		return fine("wal_level is logical, which allows WAL streaming")
	case !f.wantsStream():
		return fine("wal_level is " + level + ", which is enough for polling")
	}
	return f.hindrance("WAL streaming needs wal_level logical, but it is "+pgreplication.DescribeLevel(level, f.server.is.Number), f.pollOrRestart("wal_level", "logical")...)
}

func checkStandbys(f *facts) []Result {
	if f.server.is.SynchronousStandbys == "" {
		return nil
	}
	if !f.wantsStream() {
		return fine("the server has synchronous standbys, which is fine for polling")
	}
	return f.hindrance("WAL streaming is not used with synchronous standbys (synchronous_standby_names), because it could send a message that a failover then undoes",
		phrase.Paste("source: poll", "in the configuration file"))
}

// checkReplication checks whether the role may stream.
func checkReplication(f *facts) []Result {
	role := &f.streamer.is
	switch {
	case f.streamer.err != nil:
		return cannotTell(f.streamer.err)
	case !role.Replication && !f.wantsStream():
		return fine("role " + role.Login + " needs no replication privilege for polling")
	case !role.Replication:
		return f.hindrance("role "+role.Login+" lacks the replication privilege, which WAL streaming needs",
			phrase.SQL(postgres.ReplicationAdvice(f.server.is.Managed, role.Login), "as an administrator. The role can then read changes to all tables"))
	case role.ReplicationBy != "":
		return fine("role " + role.Login + " has the replication privilege, as a member of " + role.ReplicationBy)
	}
	return fine("role " + role.Login + " has the replication privilege")
}

// publicationName returns the name of the publication that a stream reads.
func (f *facts) publicationName() string {
	return cmp.Or(f.Config.WAL.Publication, wal.DefaultPublication(f.schema()))
}

func checkPublication(f *facts) []Result {
	if f.publication.err != nil {
		return cannotTell(f.publication.err)
	}
	p, name := &f.publication.is, f.publicationName()
	var what []string
	if !p.Inserts {
		what = append(what, "does not publish inserts")
	}
	if len(p.Lacks) > 0 {
		what = append(what, "does not publish "+strings.Join(p.Lacks, ", "))
	}
	if len(p.Filtered) > 0 {
		what = append(what, "filters out rows or columns of "+strings.Join(p.Filtered, ", "))
	}
	publication := "publication " + name
	lacks := publication + " " + strings.Join(what, ", and ")
	const asOwner = "as a superuser or the tables' owner"
	switch {
	case p.Whole():
		return fine(publication + " includes all message tables, so relays can stream from the WAL")
	case p.Shared:
		return f.hindrance(lacks+". It includes other tables, so Postrider does not change it",
			phrase.Paste("wal: {publication: another_name}", "in the configuration file. Then run doctor again for the SQL that creates it"))
	case !p.Exists && !f.wantsStream():
		return fine("there is none, so relays poll for new messages, which is the default. To see what optional WAL streaming needs, run doctor with --source wal.")
	case !p.Exists && !p.May:
		return f.hindrance(publication+" does not exist, and this role lacks the privilege to create it", phrase.SQL(p.Mend, asOwner))
	case !p.Exists && f.Config.Source == config.SourceWAL:
		return fine(publication+" does not exist yet, and a relay with source: wal creates it", phrase.SQL(p.Mend, "optional: creates it now"))
	case !p.Exists:
		return f.hindrance(publication+" does not exist, and WAL streaming needs it", phrase.SQL(p.Mend))
	case !p.May:
		return f.hindrance(lacks+", and this role lacks the privilege to change it", phrase.SQL(p.Mend, asOwner))
	}
	return warning(lacks+". No message is lost. A relay with this role corrects the publication before it streams.", phrase.SQL(p.Mend, "corrects it now"))
}

// ownSlot returns the name of the relays' slot, and the slot if it exists.
func (f *facts) ownSlot() (name string, ours *postgres.SlotFacts) {
	name = cmp.Or(f.Config.WAL.Slot, wal.DefaultSlot(f.server.is.Database, f.schema()))
	if i := slices.IndexFunc(f.slots.is, func(s postgres.SlotFacts) bool { return s.Name == name }); i >= 0 {
		ours = &f.slots.is[i]
	}
	return name, ours
}

// checkCapacity checks whether the server has a free slot and a free connection for the stream.
func checkCapacity(f *facts) []Result {
	if f.slots.err != nil {
		return nil // the check of the other slots says so
	}
	s, used := &f.server.is, len(f.slots.is)
	_, ours := f.ownSlot()
	text := fmt.Sprintf("%d of %d replication slots and %d of %d replication connections are in use", used, s.MaxSlots, s.Senders, s.MaxSenders)
	switch {
	case !f.wantsStream():
		return fine(text + ", and polling needs none")
	case ours == nil && used >= s.MaxSlots:
		mend := f.pollOrRestart("max_replication_slots", fmt.Sprint(s.MaxSlots+1))
		for _, slot := range f.slots.is {
			if slot.PID == 0 {
				mend = append(mend, phrase.Say("Or ask the owner of the inactive slot "+slot.Name+" to drop it, if it is abandoned. That needs no restart."))
			}
		}
		return f.hindrance(text+", so no slot is free for WAL streaming", mend...)
	case (ours == nil || ours.PID == 0) && s.Senders >= s.MaxSenders:
		return f.hindrance(text+", so no connection is free for WAL streaming", f.pollOrRestart("max_wal_senders", fmt.Sprint(s.MaxSenders+1))...)
	}
	return fine(text)
}

// checkSlot checks the relays' own slot, and how much of the log it keeps on the server's disk.
func checkSlot(f *facts) []Result {
	if f.slots.err != nil {
		return nil // the check of the other slots says so
	}
	name, ours := f.ownSlot()
	switch {
	case ours == nil && !f.wantsStream():
		return fine("relays have no replication slot, so they retain no WAL")
	case ours == nil:
		return fine("slot " + name + " does not exist yet, and a relay creates it when it starts streaming")
	}
	limit, database := int64(f.Config.WAL.MaxRetained), f.server.is.Database
	text := fmt.Sprintf("the relays' slot %s retains %s of WAL (wal.max_retained is %s)", name, retained(ours), display.MiB(limit))
	const unread = ", and no relay streams from it. The WAL grows with every write and can fill the database's disk."
	idle := []phrase.Step{phrase.Say("Drop the slot. A relay that streams creates a temporary one:"), dropOwnSlot(name)}
	switch {
	case !ours.Streams(database):
		return f.hindrance(fmt.Sprintf("the slot name %s is taken by a slot that is not a %s slot of database %s", name, postgres.StreamPlugin, database),
			phrase.Paste("wal: {slot: another_name}", "in the configuration file"))
	case ours.Lost():
		return f.streamProblem("the relays' slot "+name+" is invalid, because the server has removed WAL that it needed. No message is lost, and a running relay recreates the slot.",
			phrase.SQL(dropSlot(name), "only if no relay has recreated it"),
			phrase.Say("If this happens again while relays run, raise the server's max_slot_wal_keep_size above wal.max_retained."))
	case ours.PID == 0 && ours.Retained > limit:
		return wrong(text+unread, idle...)
	case ours.PID == 0:
		return warning(text+unread, idle...)
	case ours.Retained > limit:
		return wrong(text+". The relay will drop and recreate the slot to free the database's disk. No message is lost.", f.slotBacklog())
	case ours.Retained > limit/2 || ours.Status == "unreserved":
		return warning(text+" and is falling behind. If it reaches that limit or the server's max_slot_wal_keep_size, the relay recreates it. No message is lost.", f.slotBacklog())
	}
	return fine(fmt.Sprintf("%s, and a relay streams from it (pid %d)", text, ours.PID))
}

func (f *facts) slotBacklog() phrase.Step {
	return f.run("status", "look for a backlog, which holds the slot back")
}

// checkOtherSlots checks the slots that do not belong to the relays. They can also fill the
// server's disk.
func checkOtherSlots(f *facts) []Result {
	if f.slots.err != nil {
		return cannotTell(f.slots.err)
	}
	own, _ := f.ownSlot()
	var found []Result
	for i := range f.slots.is {
		if s := &f.slots.is[i]; s.Name != own {
			found = append(found, named("slot "+s.Name, otherSlot(s, int64(f.Config.WAL.MaxRetained)))...)
		}
	}
	return found
}

func otherSlot(s *postgres.SlotFacts, limit int64) []Result {
	text, leftOver := "this slot does not belong to Postrider", false
	if s.Plugin == postgres.StreamPlugin && strings.HasPrefix(s.Name, "postrider_") {
		text = "this slot seems to belong to a relay with another configuration, or to this database before it was renamed"
		leftOver = s.PID == 0
	}
	mend := []phrase.Step{
		phrase.Say("Find the replica or program that uses the slot, and start it again. If it is gone for good, drop the slot:"),
		phrase.SQL(dropSlot(s.Name), "its reader cannot resume afterwards"),
	}
	if leftOver {
		mend = []phrase.Step{
			phrase.Say("Relays use only temporary slots. Unless another program reads this one, drop it:"),
			phrase.SQL(dropSlot(s.Name), "a relay loses no message, but any other reader cannot resume afterwards"),
		}
	}
	switch {
	case s.PID != 0: // the server does not drop an active slot
		text += fmt.Sprintf(". Its reader (pid %d) is behind", s.PID)
		mend = []phrase.Step{phrase.Say("Find out why the replica or program that reads the slot is slow.")}
	case !s.Since.IsZero():
		text += ". It has been inactive since " + s.Since.UTC().Format(time.RFC3339)
	default:
		text += ". It is inactive"
	}
	switch {
	case s.Lost():
		return warning(text+", and the server has invalidated it. Messages are not affected, but the slot's reader has to resync.",
			phrase.SQL(dropSlot(s.Name), "once the slot's owner knows"))
	case s.Retained > limit || leftOver:
		return warning(text+", and it retains "+retained(s)+" of WAL. That can fill the database's disk.", mend...)
	}
	return nil
}

func retained(s *postgres.SlotFacts) string { return display.MiB(max(s.Retained, 0)) }

func dropSlot(name string) string {
	return "SELECT pg_drop_replication_slot(" + postgres.Literal(name) + ")"
}

// dropOwnSlot is safe, because relays can read every message from the tables.
func dropOwnSlot(name string) phrase.Step { return phrase.SQL(dropSlot(name), "no message is lost") }
