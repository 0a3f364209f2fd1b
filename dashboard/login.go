package dashboard

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/text/clean"
)

// A login is a cookie of the form SIGNATURE.END.NAME.NONCE, signed with the token. So it does not
// contain the token, works after a restart, and ends when the token changes.

const (
	loginLasts = 12 * time.Hour
	maxName    = 100
)

func sign(token, text string) string {
	mac := hmac.New(sha256.New, []byte(token))
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil))
}

// cookieName differs between outboxes, because browsers share cookies between the ports of a host.
func (d *Dashboard) cookieName() string {
	return fmt.Sprintf("postrider_%08x", crc32.ChecksumIEEE([]byte(d.config.Name)))
}

// setCookie gives no path, so the browser takes the dashboard's folder (RFC 6265, section 5.1.4).
func (d *Dashboard) setCookie(w http.ResponseWriter, r *http.Request, value string, lasts time.Duration) {
	http.SetCookie(w, &http.Cookie{
		Name: d.cookieName(), Value: value, MaxAge: int(lasts.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:"),
	})
}

func (d *Dashboard) fromCookie(r *http.Request) (User, bool) {
	cookie, err := r.Cookie(d.cookieName())
	if err != nil {
		return User{}, false
	}
	signature, signed, _ := strings.Cut(cookie.Value, ".")
	operator, ok := d.config.Access.match(signature, func(token string) string { return sign(token, signed) })
	endText, rest, _ := strings.Cut(signed, ".")
	nameText, _, _ := strings.Cut(rest, ".")
	end, _ := strconv.ParseInt(endText, 10, 64)
	name, _ := hex.DecodeString(nameText)
	_, ended := d.ended.Load(cookie.Value)
	return User{string(name), operator}, ok && !ended && time.Now().Unix() < end
}

// endLogin makes this process refuse the request's cookie, which also ends the live pages of other tabs.
func (d *Dashboard) endLogin(r *http.Request) {
	if _, ok := d.fromCookie(r); ok {
		cookie, _ := r.Cookie(d.cookieName())
		d.ended.Store(cookie.Value, true)
		time.AfterFunc(loginLasts, func() { d.ended.Delete(cookie.Value) })
	}
}

// login serves the form, and the link that "postrider dashboard" prints.
func (d *Dashboard) login(w http.ResponseWriter, r *http.Request) {
	name, token := clean.Trim(r.FormValue("name")), clean.Trim(r.FormValue("token"))
	form := loginForm{Name: name, Next: ownPage(r.PostFormValue("next"))}
	switch _, ok := d.config.Access.match(token, itself); {
	case token == "" && r.Method == http.MethodGet:
		redirect(w, "")
		return
	case !ok:
		form.Error = "Invalid token."
	case name == "" || utf8.RuneCountInString(name) > maxName:
		form.Error = fmt.Sprintf("Enter your name, with at most %d characters.", maxName)
	default:
		d.endLogin(r) // the browser replaces that cookie, so no logout could end it
		signed := fmt.Sprintf("%d.%x.%s", time.Now().Add(loginLasts).Unix(), name, rand.Text())
		d.setCookie(w, r, sign(token, signed)+"."+signed, loginLasts)
		redirect(w, form.Next)
		return
	}
	writePage(w, http.StatusUnauthorized, "login", form)
}

func (d *Dashboard) logout(w http.ResponseWriter, r *http.Request) {
	d.endLogin(r)
	d.setCookie(w, r, "", -time.Second)
	redirect(w, "")
}

type loginForm struct{ Name, Next, Error string }

// ownPage returns the address if it is one of our pages, and that of the overview otherwise.
func ownPage(address string) string {
	if path, _, _ := strings.Cut(address, "?"); pages[path].Title == "" {
		return ""
	}
	return address
}
