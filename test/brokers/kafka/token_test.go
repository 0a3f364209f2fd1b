package kafka_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/broker/kafkabroker"
	_ "github.com/postrider/postrider/broker/kafkabroker/mskiam"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/presigned"
)

// identityProvider issues unsigned JSON Web Tokens to each client with the secret "s3cret". Kafka
// checks their subject and expiry. It returns the URL's parameters, and counts the tokens.
func identityProvider(t *testing.T, life time.Duration) (parameters string, issued *atomic.Int32) {
	issued = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		id, secret, _ := r.BasicAuth()
		if secret != "s3cret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka orders" || r.FormValue("audience") != "https://kafka.example/" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error": "invalid_client", "error_description": "%s%s is wrong"}`, secret, r.FormValue("client_secret"))
			return
		}
		issued.Add(1)
		part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) + "." }
		claims := fmt.Sprintf(`{"sub": %q, "exp": %.3f}`, id, float64(time.Now().Add(life).UnixMilli())/1000)
		fmt.Fprintf(w, `{"token_type": "Bearer", "access_token": %q, "expires_in": %d}`, part(`{"alg": "none"}`)+part(claims), int(life.Seconds()))
	}))
	t.Cleanup(server.Close)
	return "sasl=oauthbearer&tls=false&oauth_url=" + server.URL + "/token&oauth_scope=kafka+orders&oauth_audience=https://kafka.example/&oauth_extensions=logicalCluster=lkc-1,identityPoolId=pool-2", issued
}

// Kafka ends a session when its token expires. Publisher, consumer and dead letters go on.
func TestOAuthTokensExpireUnderLoad(t *testing.T) {
	t.Parallel()
	k := onlyApache(t)
	r := &rig{k.Access, nil, newName(), t}
	topic := r.topic(1, nil)
	r.allow("client", topic, kmsg.ACLOperationWrite, kmsg.ACLOperationRead)
	if err := r.Allow(t.Context(), "client", kmsg.ACLResourceTypeGroup, r.name, kmsg.ACLOperationRead); err != nil {
		t.Fatal(err)
	}
	at := "kafka://client:s3cret@" + k.Login + "/" + topic + "?"
	ofPublisher, issued := identityProvider(t, 4*time.Second)
	ofConsumer, _ := identityProvider(t, 4*time.Second)
	var log brokertest.Log
	c, _, err := kafkabroker.OpenConsumer(at+ofConsumer+"&group="+r.name, kafkabroker.ConsumerConfig{Logger: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	var tally brokertest.Tally
	poison := orders(t, 1)[0]
	brokertest.Consume(t, c, func(_ context.Context, m outbox.Message) error {
		if tally.Note(m); m.ID == poison.ID {
			return outbox.Permanent(errors.New("poison"))
		}
		return nil
	})

	// A machine that stalls can hold a token back until it has expired. A request without a login shows that.
	var stalled atomic.Bool
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for watching.Err() == nil {
			late := time.AfterFunc(500*time.Millisecond, func() { stalled.Store(true) })
			_, _ = r.Records(watching, topic+".dlq")
			time.Sleep(100 * time.Millisecond)
			late.Stop()
		}
	}()
	p, sent := open(t, at+ofPublisher), 0
	var failures []error
	publish := func(msgs ...outbox.Message) {
		brokertest.Until(t, "Kafka takes the messages", func() bool {
			results := p.Publish(t.Context(), msgs)
			for _, i := range brokertest.Failed(results) {
				failures = append(failures, results[i].Err)
			}
			return len(brokertest.Failed(results)) == 0
		})
		sent += len(msgs)
	}
	for deadline := time.Now().Add(brokertest.Patience); issued.Load() < int32(testsize.Pick(5, 15)); time.Sleep(50 * time.Millisecond) {
		if publish(orders(t, 10)...); time.Now().After(deadline) {
			t.Fatalf("only %d tokens were asked for", issued.Load())
		}
	}
	publish(poison)
	brokertest.Until(t, "all are consumed", func() bool { return tally.Distinct() == sent && len(r.records(topic+".dlq")) > 0 })
	if stalled.Load() {
		t.Logf("the machine has stalled; %d failures", len(failures))
	} else if len(failures) > 0 || log.Has("alarm=true") {
		t.Errorf("failures: %v; the consumer's log:\n%s", failures, log.String())
	}
	if log.Has("eyJ") || log.Has("s3cret") {
		t.Errorf("the log shows a secret:\n%s", log.String())
	}
}

// wantCheck wants an alarm with the text, and without a secret.
func wantCheck(t *testing.T, url, text string) {
	t.Helper()
	_, err := open(t, url).Check(t.Context())
	if !contains(err, text) || !outbox.IsAlarm(err) || contains(err, "s3cret") || contains(err, "eyJ") {
		t.Errorf("want an alarm with %q: %v", text, err)
	}
}

func TestCheckNamesWhatALoginLacks(t *testing.T) {
	t.Parallel()
	k := onlyApache(t)
	r := &rig{k.Access, nil, newName(), t}
	topic := r.topic(1, nil)
	r.allow("looker", topic, kmsg.ACLOperationDescribe)
	r.allow("writer", topic, kmsg.ACLOperationWrite)
	parameters, _ := identityProvider(t, time.Hour)
	at := "@" + k.Login + "/" + topic + "?" + parameters
	brokertest.Check(t, open(t, "kafka://writer:s3cret"+at))
	wantCheck(t, "kafka://writer:old-s3cret"+at, "401 Unauthorized invalid_client")
	wantCheck(t, "kafka://stranger:s3cret"+at, "needs Describe on the topic")
	wantCheck(t, "kafka://looker:s3cret"+at, "needs Write on the topic (with IAM kafka-cluster:WriteData)")
}

// newTokenRig is kfake, which offers one mechanism. admit gets the client's first message.
func newTokenRig(t *testing.T, mechanism string, admit func(message []byte) (answer []byte, _ error)) *rig {
	r := newFake(t, kafkaserver.Config{})
	cluster := r.fake.Cluster()
	cluster.ControlKey(int16(kmsg.SASLHandshake), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		if resp.SupportedMechanisms = []string{mechanism}; req.(*kmsg.SASLHandshakeRequest).Mechanism != mechanism {
			resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return resp, nil, true
	})
	cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (_ kmsg.Response, err error, _ bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if resp.SASLAuthBytes, err = admit(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes); err != nil {
			resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, kmsg.StringPtr(err.Error())
		}
		return resp, nil, true
	})
	return r
}

// Apache Kafka takes any extensions. Confluent Cloud needs these two.
func TestOAuthExtensions(t *testing.T) {
	t.Parallel()
	var logins atomic.Int32
	r := newTokenRig(t, "OAUTHBEARER", func(message []byte) ([]byte, error) {
		if logins.Add(1); !strings.HasSuffix(string(message), "\x01identityPoolId=pool-2\x01logicalCluster=lkc-1\x01\x01") {
			return nil, errors.New("the extensions are missing")
		}
		return nil, nil
	})
	parameters, issued := identityProvider(t, time.Hour)
	brokertest.Publish(t, open(t, "kafka://client:s3cret@"+r.Seeds()[0]+"/"+r.topic(1, nil)+"?"+parameters), orders(t, 1)...)
	if logins.Load() < 2 || issued.Load() >= logins.Load() {
		t.Errorf("%d tokens for %d logins", issued.Load(), logins.Load())
	}
}

func TestARevokedTokenIsReplacedBeforeItExpires(t *testing.T) {
	t.Parallel()
	parameters, issued := identityProvider(t, time.Hour)
	r := newTokenRig(t, "OAUTHBEARER", func([]byte) ([]byte, error) {
		if issued.Load() < 2 {
			return nil, errors.New("the token is revoked")
		}
		return nil, nil
	})
	p := open(t, "kafka://client:s3cret@"+r.Seeds()[0]+"/"+r.topic(1, nil)+"?"+parameters)
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if _, err := p.Check(t.Context()); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatalf("after %d tokens: %v", issued.Load(), err)
		}
	}
}

// Kafka answers, so the error must not send the operator there.
func TestAFrozenTokenServiceIsNamed(t *testing.T) {
	t.Parallel()
	r := newTokenRig(t, "OAUTHBEARER", func([]byte) ([]byte, error) { return nil, nil })
	asked, stop := context.WithCancel(t.Context())
	defer stop()
	frozen := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		stop()
		<-t.Context().Done()
	}))
	t.Cleanup(frozen.Close)
	p := open(t, "kafka://client:s3cret@"+r.Seeds()[0]+"/"+r.topic(1, nil)+"?sasl=oauthbearer&tls=false&oauth_url="+frozen.URL)
	if _, err := p.Check(asked); !contains(err, "oauth_url") || !outbox.IsAlarm(err) {
		t.Errorf("want an alarm that names the token service: %v", err)
	}
}

// The message of AWS_MSK_IAM is a signed query as JSON, with names in lower case.
func TestMSKLogin(t *testing.T) {
	key := presigned.Key{ID: "ASIAKEY", Secret: "s3cret", Session: "s3cret/session+"}
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": key.ID, "AWS_SECRET_ACCESS_KEY": key.Secret + "\n", "AWS_SESSION_TOKEN": key.Session, "AWS_REGION": "eu-west-1",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_PROFILE": "", "AWS_DEFAULT_PROFILE": "",
	} {
		t.Setenv(name, value)
	}
	var denies atomic.Bool
	r := newTokenRig(t, "AWS_MSK_IAM", func(message []byte) ([]byte, error) {
		var fields map[string]string
		err := json.Unmarshal(message, &fields)
		if err != nil || fields["version"] != "2020_10_22" || fields["action"] != "kafka-cluster:Connect" || denies.Load() {
			return nil, errors.New("[1]: Access denied")
		}
		query := url.Values{}
		for name := range strings.FieldsSeq("Action X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-Security-Token X-Amz-SignedHeaders X-Amz-Signature") {
			query.Set(name, fields[strings.ToLower(name)])
		}
		return []byte(`{"version": "2020_10_22", "request-id": "1"}`), key.Check("127.0.0.1", query, "eu-west-1", "kafka-cluster")
	})
	at := "kafka://" + r.Seeds()[0] + "/" + r.topic(1, nil) + "?sasl=aws-msk-iam&tls=false"
	msgs := orders(t, 3)
	brokertest.Publish(t, open(t, at), msgs...)
	c, _, err := kafkabroker.OpenConsumer(at+"&group="+r.name, kafkabroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	var tally brokertest.Tally
	stop := brokertest.Consume(t, c, tally.Handle)
	brokertest.Until(t, "all are consumed", func() bool { return tally.Distinct() == len(msgs) })
	if err := stop(); err != nil {
		t.Error(err)
	}
	denies.Store(true)
	wantCheck(t, at, "needs kafka-cluster:Connect on the cluster")
}
