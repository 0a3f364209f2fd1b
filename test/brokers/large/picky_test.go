package large

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/programs"
)

// A demand returns the status and the error code with which a bucket refuses a request, or 0.
type demand func(http.Header, *http.Request) (status int, code string)

func noChecksums(_ http.Header, r *http.Request) (int, string) {
	for name := range r.Header {
		if r.Method == http.MethodPut && (strings.Contains(name, "Checksum") || name == "X-Amz-Trailer") {
			return http.StatusNotImplemented, "NotImplemented"
		}
	}
	return 0, ""
}

// encrypted is a bucket policy with conditions on the headers for server-side encryption.
func encrypted(how, key string) demand {
	return func(_ http.Header, r *http.Request) (int, string) {
		const name = "X-Amz-Server-Side-Encryption"
		if r.Method == http.MethodPut && (r.Header.Get(name) != how || r.Header.Get(name+"-Aws-Kms-Key-Id") != key) {
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	}
}

// inSweden redirects as https://docs.aws.amazon.com/AmazonS3/latest/API/UsingRouting.html says.
func inSweden(answer http.Header, r *http.Request) (int, string) {
	if strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/") {
		return 0, ""
	}
	answer.Set("X-Amz-Bucket-Region", "eu-north-1")
	return http.StatusMovedPermanently, "PermanentRedirect"
}

func refuses(method, code string) demand {
	return func(_ http.Header, r *http.Request) (int, string) {
		if r.Method == method {
			return http.StatusForbidden, code
		}
		return 0, ""
	}
}

// picky returns a configuration that reaches the emulator through a server with a demand.
func (r *rig) picky(d demand) aws.Config {
	emulator, err := url.Parse(*r.Direct.BaseEndpoint)
	must(r.T, err)
	pass := httputil.NewSingleHostReverseProxy(emulator)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if status, code := d(w.Header(), req); status != 0 {
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>No.</Message></Error>", code)
			return
		}
		pass.ServeHTTP(w, req)
	}))
	r.T.Cleanup(server.Close)
	cfg := r.Direct
	cfg.BaseEndpoint = &server.URL
	return cfg
}

func (r *rig) pickyStore(d demand, checksums aws.RequestChecksumCalculation) *largepayload.Store {
	cfg := r.picky(d)
	cfg.RequestChecksumCalculation = checksums
	s, err := largepayload.New(largepayload.Config{Client: s3.NewFromConfig(cfg), URL: r.url(), Above: 100})
	must(r.T, err)
	return s
}

func TestAPickyBucketRaisesAnAlarm(t *testing.T) {
	r, msgs := newRig(t), largeOrders(t, 1)
	for advice, d := range map[string]demand{
		"AWS_REQUEST_CHECKSUM_CALCULATION=when_required": noChecksums,
		"large_payloads.encryption":                      encrypted("AES256", ""),
		"the bucket is in region eu-north-1":             inSweden,
	} {
		err := r.pickyStore(d, aws.RequestChecksumCalculationWhenSupported).Publisher(&broker{}).Publish(t.Context(), msgs)[0].Err
		if !outbox.IsAlarm(err) || !strings.Contains(err.Error(), advice) {
			t.Errorf("want an alarm with %q: %v", advice, err)
		}
	}
}

func TestChecksumsOnlyWhenRequired(t *testing.T) {
	s, msgs := newRig(t).pickyStore(noChecksums, aws.RequestChecksumCalculationWhenRequired), largeOrders(t, 1)
	if got, err := fetch(t, s, pointers(t, s, msgs...)[0]); err != nil || !slices.Equal(got.Payload, msgs[0].Payload) {
		t.Errorf("it came as %s, %v", got.Payload, err)
	}
}

func TestAnArchivedObjectIsADeadLetter(t *testing.T) {
	s := newRig(t).pickyStore(refuses(http.MethodGet, "InvalidObjectState"), 0)
	_, err := fetch(t, s, pointers(t, s, largeOrders(t, 1)...)[0])
	brokertest.Wants(t, []outbox.Result{{Err: err}}, brokertest.Permanent, "is archived")
}

func TestDoctorTriesAnUploadOnRequest(t *testing.T) {
	const key, flag = "arn:aws:kms:eu-north-1:123456789012:key/k", "--test-upload"
	for name, c := range map[string]struct {
		demand                   demand
		settings, variable, flag string
		level, says              string
		left                     int
	}{
		"not asked":       {demand: noChecksums, flag: "--json", level: "ok", says: flag},
		"checksums":       {demand: noChecksums, flag: flag, level: "error", says: "NotImplemented"},
		"no checksums":    {demand: noChecksums, variable: "AWS_REQUEST_CHECKSUM_CALCULATION=when_required", flag: flag, level: "ok", says: "deleted"},
		"encryption":      {demand: encrypted("AES256", ""), settings: "encryption: aes256", flag: flag, level: "ok", says: "deleted"},
		"a key":           {demand: encrypted("aws:kms", key), settings: "kms_key: '" + key + "'", flag: flag, level: "ok", says: "deleted"},
		"the only region": {demand: inSweden, settings: "region: eu-north-1", variable: "AWS_REGION=", flag: flag, level: "ok", says: "deleted"},
		"no deletion":     {demand: refuses(http.MethodDelete, "AccessDenied"), flag: flag, level: "warning", says: "delete", left: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, dir := newRig(t), t.TempDir()
			file, env := filepath.Join(dir, "postrider.yaml"), programs.Environment(t, awsrig.Environment(r.picky(c.demand))...)
			if c.variable != "" {
				env = append(env, c.variable)
			}
			must(t, os.WriteFile(file, fmt.Appendf(nil, "routes: [{name: r, topics: [a], to: 'stdout:', large_payloads: {to: %s, %s}}]", r.url(), c.settings), 0o600))
			_, out, errs := programs.Run(t, env, programs.Postrider, "doctor", "--db", "sqlite:"+filepath.Join(dir, "shop.db"), "--config", file, "--json", c.flag)
			type line struct{ Name, Level, Text string }
			var report struct{ Lines []line }
			err := json.Unmarshal([]byte(out), &report)
			if !slices.ContainsFunc(report.Lines, func(l line) bool { return l.Name == "upload" && l.Level == c.level && strings.Contains(l.Text, c.says) }) {
				t.Errorf("want %s with %q: %v %s%s", c.level, c.says, err, out, errs)
			}
			if keys := r.keys(); len(keys) != c.left {
				t.Errorf("the bucket has %v", keys)
			}
		})
	}
}
