package redis_test

import (
	"context"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/brokertest"
)

// Whether messages can be published is told without publishing one.
func TestCheck(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, user := r.stream(), r.name("user")
	at := "redis://:" + r.server.Password() + "@" + r.server.Addr()
	if found := brokertest.Check(t, r.open(at+"?stream="+stream)); found.Partly || found.Unknown != "" {
		t.Errorf("%+v", found)
	}
	if found := brokertest.Check(t, r.open(at+"?must_exist=true&stream={topic}")); !found.Partly {
		t.Errorf("%+v", found)
	}
	strict := "?must_exist=true&stream=" + stream
	brokertest.CheckFails(t, r.open(at+strict), brokertest.Halted, stream, "does not exist")
	brokertest.Publish(t, r.open(at+"?stream="+stream), brokertest.Orders(t, 1)...)
	brokertest.Check(t, r.open(at+strict))
	brokertest.CheckFails(t, r.open("redis://:s3cret@"+r.server.Addr()+strict), brokertest.ShutOut, "WRONGPASS")
	brokertest.CheckFails(t, r.open("redis://"+brokertest.ClosedAddr(t)+strict), brokertest.Unreached, "refused")

	// The documented rights are enough.
	r.do("acl", "setuser", user, "on", ">secret", "~"+stream, "+xadd")
	t.Cleanup(func() { _ = r.admin.Do(context.Background(), "acl", "deluser", user).Err() })
	brokertest.Check(t, r.open("redis://"+user+":secret@"+r.server.Addr()+strict))
	r.do("acl", "setuser", user, "+ping")
	if found := brokertest.Check(t, r.open("redis://"+user+":secret@"+r.server.Addr()+strict)); !strings.Contains(found.Unknown, "NOPERM") {
		t.Errorf("%+v", found)
	}
}
