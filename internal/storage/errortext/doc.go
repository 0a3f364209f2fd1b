// Package errortext is the only one that looks into the stored error of a message. All others pass that text on, and
// act on the types of package waits.
//
// The facts of a parked message are columns. Releases up to 0.8.0 have none of these: they keep the facts as English
// sentences in the column error. Their rows remain, and their relays change error without the other columns, during a
// rolling deploy and after a rollback. Therefore:
//
//   - Write words the error from the facts, in the released sentences. Without them, 0.8.0 would repeat a call that
//     has succeeded. It escapes these sentences in a handler's own error.
//   - ReasonSQL and Row.Read believe a sentence first, and a column only while the error agrees with it. A migration
//     could not convert the rows instead, because an older relay writes after it. MySQL allows no trigger for that.
//
// The other files are for people: they search, group, shorten and hide errors.
package errortext
