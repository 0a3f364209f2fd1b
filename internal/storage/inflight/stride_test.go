package inflight_test

import (
	"testing"

	"github.com/postrider/postrider/internal/storage/inflight"
)

func TestStride(t *testing.T) {
	var s inflight.Stride
	const limit = 1000
	for _, step := range []struct{ rows, matter, want int }{
		{0, 0, 4},       // an empty page tells nothing
		{4, 0, 16},      // nothing yet: more
		{16, 0, 64},     //
		{64, 2, 128},    // one of 32
		{128, 128, 4},   // all
		{1000, 1, 1000}, // at most the limit
		{1000, 0, 1000},
		{4, 4, 4},
	} {
		if s.Saw(step.rows, step.matter, limit); s.Page(4, limit) != step.want {
			t.Errorf("after %d of %d: %d, want %d", step.matter, step.rows, s.Page(4, limit), step.want)
		}
	}
}
