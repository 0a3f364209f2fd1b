package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// inSight is true while all of an element is on the screen, and nothing covers its middle.
func inSight(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%s)].some(e => {
		const box = e.getBoundingClientRect();
		return box.height > 0 && box.top >= 0 && box.bottom <= innerHeight + 1 &&
			e.contains(document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2));
	})`, quote(selector))
}

// keepLooks keeps the page on a laptop and a phone, light and dark, if -screenshots asks for it.
func (b *tab) keepLooks(name string, back look) {
	if *screenshots == "" {
		return
	}
	for screen, l := range map[string]look{"laptop": laptop, "phone": phone} {
		for _, l.dark = range []bool{false, true} {
			b.see(l)
			b.await(`!document.getAnimations().some(a => a instanceof CSSTransition)`)
			b.savePicture(*screenshots, fmt.Sprintf("%s-%s-dark-%v", name, screen, l.dark))
		}
	}
	b.see(back)
}

// A visitor with a phone breaks an order, follows the page's link to the dashboard, and repairs it there.
func TestTheDemoLeadsToTheDashboard(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	b := s.open(t, phone)
	eval[bool](b, `document.querySelector(".drawing.narrow").scrollIntoView({behavior: "instant"}); true`)
	b.press(`form[action="/experiments/fail-message"] button`)
	b.await(inSight(".outcome a") + " && " + inState("log", "failed"))
	b.audit("with a failed message")
	b.keepLooks("demo-failed", phone)

	operator := newTab(t, desktop)
	operator.visit(eval[string](b, `document.querySelector(".outcome a").href`))
	operator.sees("InvalidParameter")
	operator.keepLooks("demo-dashboard", desktop)
	operator.follow("Retry", "")
	operator.follow("Retry 1 message", "")
	operator.leave()

	b.await(`document.querySelector("#outcome .good")?.innerText.includes("order.created, order.paid, order.shipped")`)
	b.keepLooks("demo-repaired", phone)
	s.settle(b, 1)
}

// click presses the mouse on an element. The second click of a double click has the count 2.
func (b *tab) click(selector string, count int64) {
	b.t.Helper()
	at := eval[[]float64](b, fmt.Sprintf(`(box => [box.left + 5, box.top + 5])(document.querySelector(%s).getBoundingClientRect())`, quote(selector)))
	for _, kind := range []input.DispatchMouseEventType{"mousePressed", "mouseReleased"} {
		params := input.DispatchMouseEventParams{Type: kind, X: at[0], Y: at[1], Button: input.MouseButtonLeft, ClickCount: count}
		if _, err := chromedp.Call(b.ctx, input.DispatchMouseEvent, params); err != nil {
			b.t.Fatal(err)
		}
	}
}

const placeOne = "button[name=orders][value='1']"

// A double click places one order, also if the answer to its first half comes at once. Two clicks place two.
func TestADoubleClickPlacesOneOrder(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	b := s.open(t, desktop)
	eval[bool](b, `window.answers = 0; document.body.addEventListener("htmx:afterRequest", () => answers++) || true`)
	for i, c := range []struct {
		count  int64
		orders int
	}{{1, 1}, {2, 1}, {1, 2}} {
		b.click(placeOne, c.count)
		b.await(fmt.Sprint("answers === ", i+1))
		if got := s.orders(); got != c.orders {
			t.Errorf("%d orders after click %d, want %d", got, i+1, c.orders)
		}
	}
	s.settle(b, 2)
}

// The answer to a press is in sight on a phone, and it is never that of an earlier press.
func TestAStoppedDemoPlacesNothing(t *testing.T) {
	t.Parallel()
	s := startShop(t, "--plain")
	b := s.open(t, look{width: 375, height: 500, calm: true})
	for _, complaint := range []string{"ERR_", "htmx:"} {
		b.expect(complaint)
	}
	eval[bool](b, fmt.Sprintf(`document.querySelector(%s).scrollIntoView({block: "end"}); true`, quote(placeOne)))
	b.press(placeOne)
	b.await(`document.querySelector("#placed").innerText.includes("Placed, and committed")`)
	if !eval[bool](b, inSight("#placed p")) {
		t.Error("the answer is out of sight")
	}
	s.stop()
	b.press(placeOne)
	b.await(`document.querySelector("#placed").innerText.startsWith("Not placed")`)
}

// A browser has six connections for a server, and each visible page takes one.
func TestHiddenTabsLeaveTheFormAConnection(t *testing.T) {
	t.Parallel()
	s := startShop(t, "--plain")
	const hide = `Object.defineProperty(document, "hidden", {value: %v, configurable: true}); document.dispatchEvent(new Event("visibilitychange"))`
	b := s.open(t, desktop)
	var others []*tab
	for range 5 {
		ctx, cancel := chromedp.NewContext(b.ctx) // in the same browser context, so with the same connections
		t.Cleanup(cancel)
		other := &tab{t: t, ctx: ctx}
		other.do(chromedp.Navigate(s.url))
		other.await(inState("connection", "live"))
		eval[bool](other, fmt.Sprintf(hide, true))
		others = append(others, other)
	}
	eval[bool](b, fmt.Sprintf(`document.querySelector(%s).click() || true`, quote(placeOne)))
	b.await(figureIs("placed", "1"))
	eval[bool](others[0], fmt.Sprintf(hide, false))
	others[0].await(figureIs("placed", "1"))
	b.leave()
}
