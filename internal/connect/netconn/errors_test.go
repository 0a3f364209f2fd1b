package netconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestFaults(t *testing.T) {
	dial := func(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	read := func(err error) error { return &net.OpError{Op: "read", Net: "tcp", Err: err} }
	type says struct{ setting, timeout, unconnected bool }
	setting, away := says{setting: true, unconnected: true}, says{unconnected: true}
	for name, c := range map[string]struct {
		err  error
		want says
	}{
		"no password":                     {&NoPassword{os.ErrNotExist}, setting},
		"the server's certificate":        {&tls.CertificateVerificationError{Err: errors.New("x")}, setting},
		"unknown authority":               {x509.UnknownAuthorityError{}, setting},
		"another name":                    {x509.HostnameError{Certificate: &x509.Certificate{}, Host: "h"}, setting},
		"expired":                         {x509.CertificateInvalidError{Reason: x509.Expired}, setting},
		"our certificate":                 {&net.OpError{Op: "remote error", Err: tls.AlertError(42)}, setting},
		"no TLS there":                    {tls.RecordHeaderError{Msg: "x"}, setting},
		"no such host":                    {dial(&net.DNSError{IsNotFound: true}), setting},
		"the name server is away":         {dial(&net.DNSError{IsNotFound: true, IsTemporary: true}), away},
		"the name server is slow":         {dial(&net.DNSError{IsTimeout: true}), away},
		"the name server was too slow":    {dial(&net.DNSError{IsTimeout: true, UnwrapErr: context.DeadlineExceeded}), away},
		"nobody listens":                  {dial(os.NewSyscallError("connect", syscall.ECONNREFUSED)), away},
		"nobody answers the dial":         {dial(os.ErrDeadlineExceeded), says{timeout: true, unconnected: true}},
		"nobody answers":                  {read(os.ErrDeadlineExceeded), says{timeout: true}},
		"the time is over":                {context.DeadlineExceeded, says{timeout: true}},
		"it broke, and the time was over": {errors.Join(read(syscall.ECONNRESET), context.DeadlineExceeded), says{timeout: true}},
		"it broke":                        {read(syscall.ECONNRESET), says{}},
		"the end":                         {io.EOF, says{}},
		"cancelled":                       {context.Canceled, says{}},
	} {
		err := fmt.Errorf("around it: %w", c.err)
		if got := (says{IsSetting(err), IsTimeout(err), IsUnconnected(err)}); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
