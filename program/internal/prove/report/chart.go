package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/proof/history"
)

// Sizes in the units of the SVG. report.html relies on them.
const (
	width, rowHeight, rowDistance = 1000, 70, 105
	columns                       = 250
	// outageMillis is the wait of the oldest message from which a time counts as an outage.
	outageMillis = 1000
)

// chart is the run from left to right.
type chart struct {
	Faults, Ticks []mark
	Rows          []row
}

// mark is a time, or a stretch of time.
type mark struct {
	X, Width int64
	Label    string
}

// row has one bar for each column. Marked are bars in the colour of Class.
type row struct {
	Y                          int
	Title, Bars, Marked, Class string
}

func draw(v *history.Verdict) (c chart) {
	step := v.Millis/columns + 1
	x := func(millis int64) int64 { return millis * width / (step * columns) }
	free := int64(0) // where the next label has room
	for i, f := range v.Faults {
		m := mark{X: x(f.From), Width: max(x(f.To)-x(f.From), 2)}
		if m.X >= free {
			m.Label = fmt.Sprint(i + 1)
			free = m.X + 8*int64(len(m.Label)+1)
		}
		c.Faults = append(c.Faults, m)
	}
	for at, every := int64(0), (v.Millis/50_000+1)*5000; x(at) < width-30; at += every {
		c.Ticks = append(c.Ticks, mark{X: x(at), Label: fmt.Sprint(at/1000, " s")})
	}
	var commits, missing, deliveries, waits, outages [columns]int64
	for _, t := range v.Trips {
		commits[t.Committed/step]++
		if t.Missing {
			missing[t.Committed/step]++
			continue
		}
		deliveries[t.Arrived/step]++
		for i := t.Committed / step; i <= t.Arrived/step; i++ {
			if waits[i] = max(waits[i], min((i+1)*step, t.Arrived)-t.Committed); waits[i] >= outageMillis {
				outages[i] = waits[i]
			}
		}
	}
	most, longest := max(slices.Max(commits[:]), slices.Max(deliveries[:])), slices.Max(waits[:])
	linear := func(n float64) float64 { return n }
	c.Rows = []row{
		{0, fmt.Sprintf("Commits. Each bar is %d ms. The scale is logarithmic, up to %s messages", step, number(int(most))), bars(commits, most, math.Log1p), bars(missing, most, math.Log1p), "bad"},
		{rowDistance, "Deliveries, on the same scale", bars(deliveries, most, math.Log1p), "", ""},
		{2 * rowDistance, "Outages: how long the oldest message has waited, from 0 to " + seconds(longest), bars(waits, longest, linear), bars(outages, longest, linear), "warn"},
	}
	return c
}

// bars returns a path with a vertical line for each value.
func bars(values [columns]int64, most int64, scale func(float64) float64) string {
	var path strings.Builder
	for i, n := range values {
		if n > 0 {
			fmt.Fprintf(&path, "M%d %dv-%.1f", i*width/columns+2, rowHeight, rowHeight*scale(float64(n))/scale(float64(most)))
		}
	}
	return path.String()
}
