package poll

import (
	"sync"

	"github.com/postrider/postrider/relay"
)

// minRecycled is the number of rows from which it pays to use a page again.
const minRecycled = 256

// emptyPages holds values of *[]relay.Delivery whose rows are all zero. In a backlog of small
// messages, new pages would take more memory than the payloads.
var emptyPages sync.Pool

// emptyPage returns a slice with room for n rows, which are all zero.
func emptyPage(n int) []relay.Delivery {
	if n >= minRecycled {
		if page, ok := emptyPages.Get().(*[]relay.Delivery); ok && len(*page) >= n {
			return (*page)[:0]
		}
	}
	return make([]relay.Delivery, 0, min(n, 1024))
}

// Recycle takes back a slice that Receive has returned. The relay has set all its rows to zero.
func (l *lease) Recycle(empty []relay.Delivery) {
	if len(empty) >= minRecycled {
		emptyPages.Put(new(empty))
	}
}
