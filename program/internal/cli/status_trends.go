package cli

import (
	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/texts"
)

// trendLines returns an empty line and a line for each route with a trend, or nothing.
func trendLines(s *admin.Status) (lines []string) {
	for i := range s.Routes {
		r := &s.Routes[i]
		if r.Trend == nil {
			continue
		}
		if lines == nil {
			lines = []string{""}
		}
		line := "route " + texts.Safe(r.Name) + ": the backlog " + admintext.Trend(r.Trend)
		if left := r.Trend.Left(); left > 0 {
			line += "; done in about " + admin.Short(left)
		}
		lines = append(lines, line)
	}
	return lines
}
