package config

import (
	"strings"
	"testing"
)

func TestDestinations(t *testing.T) {
	for _, scheme := range []string{"sqs", "sns"} {
		for name, good := range map[string]bool{
			"orders": true, "orders.fifo": true, "{topic}": true, "eu-{topic}-{type}-{key}.fifo": true,
			"arn:aws:SERVICE:eu-west-1:123456789012:orders": true, "arn:aws-cn:SERVICE:cn-north-1:123456789012:{topic}.fifo": true,
			strings.Repeat("x", 80): true, strings.Repeat("x", 75) + ".fifo": true,
			strings.Repeat("x", 81): scheme == "sns", strings.Repeat("x", 256): scheme == "sns", strings.Repeat("x", 257): false,
			"": false, "a b": false, "a/b": false, "{table}": false, "orders.fifo.x": false, "arn:aws:s3:::orders": false,
			"arn:aws:SERVICE:eu-west-1:123456789012:": false, "https://example.com/orders": false,
		} {
			text := scheme + "://" + strings.ReplaceAll(name, "SERVICE", scheme)
			d, what, mend := parseDestination(text)
			if (what == "") != good || (what == "") != (mend == "") {
				t.Errorf("%s: %q, %q", text, what, mend)
			}
			if good && d.String() != text {
				t.Errorf("%s became %s", text, d)
			}
		}
	}
}

func TestBrokersURLs(t *testing.T) {
	for _, scheme := range []string{"kafka", "nats", "tls", "amqp", "amqps", "redis", "rediss"} {
		for name, good := range map[string]bool{
			"host": true, "a:9092,b:9092/{topic}?x=y": true, "user:a/b@host/x?y={key}-{type}": true, ":hun{ter}2@host/0?stream=o": true,
			"": false, "/topic": false, "?stream=s": false,
		} {
			text := scheme + "://" + name
			d, what, mend := parseDestination(text)
			if (what == "") != good || (what == "") != (mend == "") {
				t.Errorf("%s: %q, %q", text, what, mend)
			}
			if good && (d.URL() != text || strings.Contains(d.String(), "a/b")) {
				t.Errorf("%s became %s, shown as %s", text, d.URL(), d)
			}
		}
	}
}

func TestStandardOutput(t *testing.T) {
	for text, wrong := range map[string]string{
		"stdout": "", "stdout:": "", "STDOUT:": "", " stdout: \n": "", "stdout://": "",
		"stdout:?colour=blue": `the URL's parameter "colour" is not known: stdout: has no parameters`,
		"stdout://?a=b&c=d":   `the URL's parameter "a" is not known: stdout: has no parameters`,
		"stdout:orders":       `"orders" is not allowed after stdout:: write only stdout:`,
		"stdou:":              "is not a destination",
		"stdou://":            `did you mean "stdout"?`,
	} {
		d, err := ParseDestination(text)
		if wrong == "" && (err != nil || d != Destination{Scheme: "stdout"} || d.String() != "stdout:") {
			t.Errorf("%q: %v, %v", text, d, err)
		}
		if wrong != "" && (err == nil || !strings.Contains(err.Error(), wrong)) {
			t.Errorf("%q: %v, want %s", text, err, wrong)
		}
	}
}

func TestEncodingIsForText(t *testing.T) {
	for to, takes := range map[string]string{"kafka://h/t": "kafka accepts all bytes", "stdout:": "stdout accepts all bytes"} {
		_, err := Load(Input{Routes: true, ReadFile: files(map[string]string{DefaultFile: "routes: [{name: a, topics: [a], to: \"" + to + "\", encoding: base64}]"})})
		if err == nil || !strings.Contains(err.Error(), takes) {
			t.Errorf("%v", err)
		}
	}
}

// The marks may belong to the password, so they are kept; the server may refuse them, and
// then somebody has to know.
func TestWarnsOfAPasswordInQuotationMarks(t *testing.T) {
	for text, want := range map[string]int{`"s3cret"`: 1, "\ufeff's3cret'\r\n": 1, "s3cret\n": 0, `s3"cret`: 0} {
		c, err := Load(Input{Database: true, ReadFile: files(map[string]string{"password": text}),
			Environ: []string{"POSTRIDER_DATABASE=postgres://h/d", "POSTRIDER_TO=redis://u@h/0?stream=s&password_file=password"}})
		if err != nil {
			t.Fatal(err)
		}
		if len(c.Warnings) != want || want > 0 && (!strings.Contains(c.Warnings[0].String(), "in quotation marks") || strings.Contains(c.Warnings[0].String(), "s3cret")) {
			t.Errorf("%q: warnings %v", text, c.Warnings)
		}
	}
}

// People paste the URL that AWS shows for a queue. As a webhook it would get no message through.
func TestQueueURLIsNoWebhook(t *testing.T) {
	_, err := ParseDestination("https://sqs.eu-west-1.amazonaws.com/123456789012/orders.fifo")
	if err == nil || !strings.Contains(err.Error(), "write sqs://orders.fifo") {
		t.Errorf("got %v", err)
	}
}
