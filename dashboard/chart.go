package dashboard

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The size of a chart's drawing. The page stretches it, and puts the labels around it.
const chartWidth, chartHeight = 600, 100

// chart is a line chart over time.
type chart struct {
	Title string
	Top   string // the value at the upper edge
	Span  string // the time from the left edge to the right one
	Lines []line
}

type line struct {
	Name, Peak string
	Path       string // for SVG
	value      func(sample) float64
}

// charts draws the samples. It returns nothing if there are none.
func charts(all []sample) []chart {
	if len(all) == 0 {
		return nil
	}
	seconds := func(s float64) string { return duration(time.Duration(min(s, 1e9) * float64(time.Second))) }
	return []chart{
		draw("Messages per second", all, rate, 10,
			line{Name: "sent", value: func(s sample) float64 { return s.Sent }},
			line{Name: "enqueued", value: func(s sample) float64 { return s.Enqueued }}),
		draw("Oldest waiting message", all, seconds, 60, line{Name: "age", value: func(s sample) float64 { return s.Oldest }}),
	}
}

// draw rounds the upper edge up to a multiple of a power of base.
func draw(title string, all []sample, format func(float64) string, base float64, lines ...line) chart {
	last, top := all[len(all)-1], 1.0
	span := min(last.At.Sub(all[0].At).Truncate(time.Minute)+time.Minute, keepSamples)
	for i, l := range lines {
		peak := 0.0
		for _, s := range all {
			peak = max(peak, l.value(s))
		}
		top = max(top, peak)
		lines[i].Peak = format(peak)
	}
	unit := math.Pow(base, math.Floor(math.Log(top)/math.Log(base)))
	top = math.Ceil(top/unit) * unit
	for i, l := range lines {
		var path strings.Builder
		for j, s := range all {
			step := "L%.1f %.1f"
			if j == 0 || s.At.Sub(all[j-1].At) > maxSample {
				step = "M%.1f %.1fh0" // h0 makes a single sample a dot
			}
			fmt.Fprintf(&path, step, chartWidth*(1-last.At.Sub(s.At).Seconds()/span.Seconds()), chartHeight*(1-l.value(s)/top))
		}
		lines[i].Path = path.String()
	}
	return chart{title, format(top), duration(span), lines}
}
