package adopt

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// A row's id that is a UUID becomes the id of its message. Any other id can come again, as after a
// restore, and an inbox would drop a second message with the same id. So such a message gets a
// random id, and carries the row's id in a header.
//
// Only the last group of that UUID is not random. It is the tag: a hash of the adoption's salt and
// the row's id. It tells the message from one of another table with the same header. The function
// mark needs that in the id, because relays pass it nothing else.
//
// The function read returns the whole hash as the id, and take replaces all but the tag. Before
// adopted.RandomIDs, the whole hash was the message's id, so those messages have the tag too.

// hashSQL returns the hash of a salt and a row's id, in the form of a UUID of version 8.
func hashSQL(salt, rowID string) string {
	return fmt.Sprintf("overlay(overlay(left(encode(sha256(convert_to(%s || %s, 'UTF8')), 'hex'), 32) PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid", salt, rowID)
}

func tagSQL(id string) string { return "right((" + id + ")::text, 12)" }

// headersSQL returns the headers of the message m. It replaces NUL, which PostgreSQL's functions refuse.
func headersSQL(m string) string {
	return "replace(" + m + `.headers::text, '\u0000', '\u0001')::jsonb`
}

// sameRowSQL returns the condition that the stored message m comes from the table's row r. PostgreSQL
// can join by it with a hash. The functions of the record must exist.
func sameRowSQL(ctx context.Context, tx pgx.Tx, record *adopted.Table) (string, error) {
	read := "(" + record.Object("read") + "(r.*))"
	sameID := "m.id = " + read + ".id"
	if !record.Salted {
		return sameID, nil
	}
	salts, err := readSalts(ctx, tx, record)
	if err != nil {
		return "", err
	}
	in, err := readInstalled(ctx, tx, record)
	if err != nil {
		return "", err
	}
	rowID := "r." + pgx.Identifier{in.fields["id"].columns().at(0).Column}.Sanitize() + "::text"
	header, want := adopted.IDHeader, rowID
	if in.isDebeziums() { // the row's id is a part of this header
		header, want = debezium.Header, headersSQL(read)+" ->> "+literal(debezium.Header)
	}
	var tags []string
	for _, salt := range salts {
		tags = append(tags, tagSQL(hashSQL(literal(salt), rowID)))
	}
	return fmt.Sprintf("%s ->> %s = %s AND (%s IN (%s) OR %s)", headersSQL("m"), literal(header), want, tagSQL("m.id"), strings.Join(tags, ", "), sameID), nil
}

// readSalts returns the salts of all the table's messages. Version 0 has only one.
func readSalts(ctx context.Context, tx pgx.Tx, record *adopted.Table) ([]string, error) {
	if record.Version == 0 {
		return texts(ctx, tx, "SELECT "+record.Object("salt")+"()")
	}
	return texts(ctx, tx, saltsSQL(record))
}

// saltsSQL lists all that the function salt has returned. The owner of mark may be unable to call that function.
func saltsSQL(record *adopted.Table) string {
	return "SELECT " + literal(record.Name+"/") + " UNION SELECT salt FROM " + record.Object("ids")
}
