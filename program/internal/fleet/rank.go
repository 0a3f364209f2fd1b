package fleet

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// Rank returns the names of the first n relays for a database. Only relays that know the database
// count.
//
// This is rendezvous hashing: a relay's rank depends only on its own name and that of the database.
// So if a relay comes or goes, only its own databases move. All versions must compute the same ranks.
func Rank(members []Member, database string, n int) []string {
	type candidate struct {
		name  string
		score [sha256.Size]byte
	}
	var all []candidate
	for _, m := range members {
		if m.knows(database) {
			all = append(all, candidate{m.Name, sha256.Sum256([]byte(database + "\x00" + m.Name))})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return bytes.Compare(a.score[:], b.score[:]) })
	names := make([]string, min(n, len(all)))
	for i := range names {
		names[i] = all[i].name
	}
	return names
}
