//go:build unix

package contract

import (
	"testing"
)

func TestStopNamesTheCallsThatItCutsOff(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		w := v.start(db, description{DrainMS: 2000, Handlers: []handler{{Name: "mail", Concurrency: 4}}})
		obedient := startCall(db, w, "mail", "obedient", waitFor("never"))
		stubborn := startCall(db, w, "mail", "stubborn", hangUntil("never"))
		w.terminate()
		w.awaitLog("cut off", obedient.ID.String())
		w.awaitLog("cut off", stubborn.ID.String())
	}, variant{threads, call})
}
