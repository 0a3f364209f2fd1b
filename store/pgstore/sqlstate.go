package pgstore

import "errors"

// sqlState returns PostgreSQL's code for an error, or "" if it has none.
func sqlState(err error) string {
	type stated interface { // pgx and lib/pq
		error
		SQLState() string
	}
	type fielded interface { // bun's pgdriver
		error
		Field(byte) string
	}
	if e, ok := errors.AsType[stated](err); ok {
		return e.SQLState()
	}
	if e, ok := errors.AsType[fielded](err); ok {
		return e.Field('C')
	}
	return ""
}
