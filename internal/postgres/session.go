package postgres

import (
	"fmt"
	"strings"
)

const (
	// ownNamesSQL makes the names in migrations mean PostgreSQL's own objects, whatever the role's
	// settings are.
	ownNamesSQL = `SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL standard_conforming_strings = on`

	// sessionSQL also tells whether meta exists, which has the version of the tables, and whether
	// there are other tables.
	sessionSQL = `SELECT pg_catalog.to_regclass($1::pg_catalog.text) IS NOT NULL, pg_catalog.to_regclass($2::pg_catalog.text) IS NOT NULL, pg_catalog.current_schemas(true)::pg_catalog.text[],
		pg_catalog.current_setting('server_encoding'), pg_catalog.current_setting('client_encoding')`
)

// session has the settings of a session that our statements depend on.
type session struct {
	searchPath                     []string // schemas, in the order in which the server looks for names
	serverEncoding, clientEncoding string   // encodings of the server and of the session
}

// check refuses a session in which our statements could mean something else, or in which texts
// could change on their way. An outbox in another encoding than UTF8 could not take every message,
// nor the text of every error.
func (s session) check() error {
	for _, schema := range s.searchPath {
		if schema == "pg_catalog" {
			break
		}
		if !strings.HasPrefix(schema, "pg_temp_") { // PostgreSQL looks for no functions there
			return fmt.Errorf("search_path has schema %q before pg_catalog, so its functions would replace those of PostgreSQL: "+
				"remove pg_catalog from search_path, or put it first", schema)
		}
	}
	if s.serverEncoding != "UTF8" {
		return fmt.Errorf("the database has the encoding %s, but the outbox needs UTF8: use a database that was created with CREATE DATABASE … ENCODING 'UTF8' TEMPLATE template0", s.serverEncoding)
	}
	if s.clientEncoding != "UTF8" {
		return ClientEncodingError(s.clientEncoding)
	}
	return nil
}

// ClientEncodingError returns the error for a session that would read our texts in another
// encoding.
func ClientEncodingError(name string) error {
	return fmt.Errorf("client_encoding of this session is %s, which would change texts that are not ASCII: add client_encoding=UTF8 to the database's URL", name)
}

// EscapeLiteral returns an SQL literal that every session reads alike, whatever its
// standard_conforming_strings is. The body of a function needs that, because the session that calls
// the function reads it.
func EscapeLiteral(text string) string {
	literal := "'" + quoteLiteral(text) + "'"
	if strings.Contains(text, `\`) {
		literal = "E" + strings.ReplaceAll(literal, `\`, `\\`)
	}
	return literal
}
