package consume

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCheck(t *testing.T) {
	var good, bad Check
	var n int
	var initial, most, wait time.Duration
	good.Report(nil)
	good.Count("handlers", &n, 20)
	good.Retries(&initial, &most, Longest)
	good.Period("wait", &wait, time.Second, time.Second, time.Second)
	if err := good.Err("consumer"); err != nil || n != 20 || initial != time.Second || most != 5*time.Minute || wait != time.Second {
		t.Errorf("%v: %d, %v, %v, %v", err, n, initial, most, wait)
	}
	n, initial, most, wait = -1, time.Hour, time.Minute, 1
	bad.Report(errors.New("no client"))
	bad.Count("handlers", &n, 20)
	bad.Retries(&initial, &most, Longest)
	bad.Period("wait", &wait, time.Second, time.Millisecond, time.Second)
	want := "consumer: no client\nhandlers: -1 is negative\nretry initial: 1h0m0s is not between 1ms and 1m0s\nwait: 1ns is not between 1ms and 1s"
	if err := bad.Err("consumer"); err == nil || err.Error() != want {
		t.Errorf("%v", err)
	}
}

func TestRetriesTakeLonger(t *testing.T) {
	for _, c := range []struct {
		retry Retry
		want  []time.Duration
	}{
		{Retry{time.Second, time.Minute}, []time.Duration{1e9, 4e9, 16e9, time.Minute, time.Minute}},
		{Retry{-1, time.Minute}, []time.Duration{-1, -1, -1, -1, -1}},
	} {
		var got []time.Duration
		for count := range c.want {
			got = append(got, c.retry.Delay(count+1))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%v, want %v", got, c.want)
		}
	}
}

func TestErrorTextsAreCut(t *testing.T) {
	if got := ErrorText(errors.New("a" + strings.Repeat("é", maxErrorText))); len(got) > maxErrorText+3 || !strings.HasPrefix(got, "aéé") || !strings.HasSuffix(got, "é\uFFFD") {
		t.Errorf("%d bytes, …%q", len(got), got[len(got)-9:])
	}
}
