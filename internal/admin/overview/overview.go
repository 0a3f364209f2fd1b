// Package overview lets the program show a fleet in a dashboard, without adding to the public API.
package overview

import (
	"context"
	"net/http"
)

// Fleet is an optional interface of a dashboard's Store. The dashboard then calls no other method of it.
type Fleet interface {
	// Lines returns one line for each database. It waits only for a moment.
	Lines(ctx context.Context) []Line
	// Dashboard returns the dashboard of one database. It is nil if no database has this name.
	Dashboard(ctx context.Context, name string) (http.Handler, error)
}

// The levels of a Line. They are also classes in the dashboard's style sheet.
const (
	Good = "good"
	Warn = "warn"
	Bad  = "bad"
)

// Line is the state of one database.
type Line struct {
	Name  string
	Level string // empty: the state is not known yet
	Text  string
}
