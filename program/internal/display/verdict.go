package display

import (
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
)

// The verdicts with which lines begin. A terminal shows them in colour.
const (
	VerdictError  = "ERROR:"
	VerdictLate   = "LATE:"
	VerdictNote   = "NOTE:"
	VerdictWell   = "No problems."
	VerdictPassed = "PASSED:"
	VerdictFailed = "FAILED:"
)

var problemVerdicts = map[adminview.Level]string{adminview.Error: VerdictError, adminview.Late: VerdictLate, adminview.Note: VerdictNote}

// FleetLine returns the state of a database for a terminal, without its name.
func FleetLine(l overview.Line) string {
	return map[string]string{overview.Warn: VerdictNote + " ", overview.Bad: VerdictError + " "}[l.Level] + l.Text
}
