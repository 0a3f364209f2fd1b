package storefindings

import (
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

const unordered = "If a transaction enqueues before it locks its row, its messages can overtake those of an earlier commit with the same key."

// CommitTriggerMissing reports message tables without the trigger that runs at commit.
func CommitTriggerMissing(tables []string) admin.Finding {
	return bad(admin.KindLog, "the trigger commit_order is missing on "+phrase.List(tables), unordered,
		phrase.Run("migrate up", "as the tables' owner: adds the trigger"))
}

// CommitTriggerDisabled reports message tables whose trigger does not fire at commit. statement creates it again.
func CommitTriggerDisabled(tables []string, statement string) admin.Finding {
	f := bad(admin.KindLog, "the trigger commit_order is disabled or not deferred on "+phrase.List(tables), unordered)
	return fixedBy(f, statement, "as the tables' owner: restores the trigger")
}

// CommitTriggerHindered reports message tables whose trigger lacks a privilege or a replica identity. statement adds it.
func CommitTriggerHindered(tables []string, statement string) admin.Finding {
	f := bad(admin.KindLog, "the trigger commit_order cannot move messages in "+phrase.List(tables), unordered)
	return fixedBy(f, statement, "as a superuser: gives the trigger what it needs")
}
