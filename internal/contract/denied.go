package contract

import "errors"

type denied struct{ error }

func (d denied) Unwrap() error { return d.error }

// Denied marks the answers "unauthorized" and "forbidden". The class of err stays. The message waits for
// somebody to fix a credential or a permission before it spends attempts.
func Denied(err error) error { return denied{err} }

// IsDenied reports whether err has the mark of Denied.
func IsDenied(err error) bool {
	_, ok := errors.AsType[denied](err)
	return ok
}
