package cli_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/presigned"
)

// tokenMark begins each secret that a token service gives out. No output may contain it.
const tokenMark = "t0ken"

// managed stands for a managed PostgreSQL and its token service. Like RDS and Azure, it asks for the
// password in clear text inside TLS, and checks it as a token. Then it leads the connection to a
// real server.
type managed struct {
	t        *testing.T
	kind     string // the URL's login
	server   string // the URL of the real server
	files    certs.Files
	tls      *tls.Config
	address  string
	endpoint string // of the token service
	printed  string // the file that the command prints

	mu       sync.Mutex
	life     time.Duration        // of new tokens
	down     bool                 // the token service refuses
	denies   bool                 // the database refuses each token
	expires  map[string]time.Time // by token
	used     map[string]bool      // the tokens of logins
	streams  []net.Conn           // connections for replication
	mistakes []string
}

func newManaged(t *testing.T, kind, server string) *managed {
	dir := t.TempDir()
	files, err := certs.Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &managed{
		t: t, kind: kind, server: server, files: files, tls: &tls.Config{Certificates: []tls.Certificate{pair}}, address: listener.Addr().String(),
		printed: filepath.Join(dir, "the password"), life: time.Hour, expires: map[string]time.Time{}, used: map[string]bool{},
	}
	service := httptest.NewUnstartedServer(http.HandlerFunc(c.serveTokens))
	service.TLS, c.endpoint = c.tls.Clone(), "https://"+service.Listener.Addr().String()
	service.StartTLS()
	c.print(false)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go c.serve(conn)
		}
	}()
	t.Cleanup(func() {
		_ = listener.Close()
		service.Close()
		c.with(func() {
			for _, mistake := range c.mistakes[:min(3, len(c.mistakes))] {
				t.Error(mistake)
			}
		})
	})
	return c
}

func (c *managed) with(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *managed) url(database string) string {
	return "postgres://relay@" + c.address + "/" + database + "?sslmode=verify-full&sslrootcert=" + url.QueryEscape(c.files.CA) + "&login=" + c.kind
}

// world has one source of credentials for each SDK, so neither looks for another. With the tenant
// adfs, Azure's SDK asks only the authority. Any request for another host would reach the proxy.
func (c *managed) world() world {
	identity := write(c.t, c.t.TempDir(), "identity", "workload")
	return world{env: []string{
		"SSL_CERT_FILE=" + c.files.CA, "HTTPS_PROXY=" + c.endpoint, "HTTP_PROXY=" + c.endpoint,
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_ENDPOINT_URL_STS=" + c.endpoint, "AWS_CA_BUNDLE=" + c.files.CA,
		"AWS_ROLE_ARN=arn:aws:iam::123456789012:role/relay", "AWS_WEB_IDENTITY_TOKEN_FILE=" + identity,
		"AZURE_TOKEN_CREDENTIALS=WorkloadIdentityCredential", "AZURE_AUTHORITY_HOST=" + c.endpoint,
		"AZURE_TENANT_ID=adfs", "AZURE_CLIENT_ID=relay", "AZURE_FEDERATED_TOKEN_FILE=" + identity,
		`POSTRIDER_PASSWORD_COMMAND=cat "` + c.printed + `"`,
	}}
}

func (c *managed) issue() (token string, expires time.Time, life time.Duration) {
	c.with(func() {
		token, expires, life = tokenMark+rand.Text(), time.Now().Add(c.life), c.life
		c.expires[token] = expires
	})
	return token, expires, life
}

// print gives the command a new token.
func (c *managed) print(withExpiry bool) {
	text, expires, _ := c.issue()
	if withExpiry {
		text += "\n" + expires.Format(time.RFC3339Nano)
	}
	err := os.WriteFile(c.printed+".new", []byte(text+"\n"), 0o600)
	if err == nil {
		err = os.Rename(c.printed+".new", c.printed)
	}
	if err != nil {
		c.t.Error(err)
	}
}

// serveTokens answers as STS does to AssumeRoleWithWebIdentity, and as Entra does to the client
// credentials grant.
func (c *managed) serveTokens(w http.ResponseWriter, r *http.Request) {
	var down bool
	c.with(func() { down = c.down })
	token, expires, life := c.issue()
	switch sts := r.FormValue("WebIdentityToken") == "workload"; {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		fmt.Fprintf(w, `{"token_endpoint": "%[1]s/adfs/token", "authorization_endpoint": "%[1]s/adfs/authorize", "issuer": "%[1]s/adfs"}`, c.endpoint)
	case sts && down:
		http.Error(w, `<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized to perform sts:AssumeRoleWithWebIdentity</Message></Error></ErrorResponse>`, http.StatusForbidden)
	case sts:
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>ASIAKEY</AccessKeyId>
			<SecretAccessKey>%[1]s-secret</SecretAccessKey><SessionToken>%[1]s</SessionToken><Expiration>%s</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, token, expires.UTC().Format(time.RFC3339Nano))
	case r.FormValue("client_assertion") != "workload" || !strings.HasPrefix(r.FormValue("scope"), "https://ossrdbms-aad.database.windows.net/.default"):
		if r.Context().Err() == nil && len(r.Form) > 0 || r.Method != http.MethodPost { // not a client that has ended halfway
			c.with(func() { c.mistakes = append(c.mistakes, fmt.Sprint("a request for ", r.Host, r.URL, r.Form)) })
		}
		w.WriteHeader(http.StatusBadRequest)
	case down:
		http.Error(w, `{"error": "invalid_client", "error_description": "AADSTS70021 No matching federated identity", "other": "`+token+`"}`, http.StatusBadRequest)
	default:
		fmt.Fprintf(w, `{"token_type": "Bearer", "access_token": %q, "expires_in": %d}`, token, int(life.Seconds()))
	}
}

// admit checks a password. It counts from the time when the client began to log in, so a machine
// that stalls afterwards changes nothing.
func (c *managed) admit(user, password string, began time.Time) (err error) {
	token := password
	if c.kind == "rds-iam" {
		at, err := url.Parse("https://" + password)
		if err != nil || at.Host != c.address || at.Query().Get("Action") != "connect" || at.Query().Get("DBUser") != user {
			return fmt.Errorf("%q is no token of RDS for %s at %s", password, user, c.address)
		}
		token = at.Query().Get("X-Amz-Security-Token")
		if err := (presigned.Key{ID: "ASIAKEY", Secret: token + "-secret", Session: token}).Check(c.address, at.Query(), "eu-west-1", "rds-db"); err != nil {
			return err
		}
	}
	c.with(func() {
		if expires := c.expires[token]; !began.Before(expires) {
			err = fmt.Errorf("a login at %v has the token %q, which expires at %v", began, token, expires)
		}
		c.used[token] = true
	})
	return err
}

func (c *managed) serve(plain net.Conn) {
	defer plain.Close()
	first, _ := pgproto3.NewBackend(plain, plain).ReceiveStartupMessage()
	if _, ok := first.(*pgproto3.SSLRequest); !ok {
		return
	}
	began := time.Now()
	_, _ = plain.Write([]byte("S"))
	conn := tls.Server(plain, c.tls)
	client := pgproto3.NewBackend(conn, conn)
	first, _ = client.ReceiveStartupMessage()
	startup, ok := first.(*pgproto3.StartupMessage)
	if !ok {
		return
	}
	client.Send(&pgproto3.AuthenticationCleartextPassword{})
	_, _ = client.Flush(), client.SetAuthType(pgproto3.AuthTypeCleartextPassword)
	answer, _ := client.Receive()
	password, ok := answer.(*pgproto3.PasswordMessage)
	if !ok {
		return
	}
	err, denies := c.admit(startup.Parameters["user"], password.Password, began), false
	c.with(func() {
		if denies = c.denies; err != nil {
			c.mistakes = append(c.mistakes, err.Error())
		}
	})
	if err != nil || denies {
		client.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28000", Message: `PAM authentication failed for user "relay"`})
		_ = client.Flush()
		return
	}
	server, err := c.connect(startup.Parameters)
	if err != nil {
		return // the test is over
	}
	defer server.Conn.Close()
	client.Send(&pgproto3.AuthenticationOk{})
	for name, value := range server.ParameterStatuses {
		client.Send(&pgproto3.ParameterStatus{Name: name, Value: value})
	}
	client.Send(&pgproto3.BackendKeyData{ProcessID: server.PID, SecretKey: server.SecretKey})
	client.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	_ = client.Flush()
	if startup.Parameters["replication"] != "" {
		c.with(func() { c.streams = append(c.streams, plain) })
	}
	go func() {
		_, _ = io.Copy(server.Conn, conn)
		_ = server.Conn.Close()
	}()
	_, _ = io.Copy(conn, server.Conn)
}

// connect logs in to the real server as its superuser.
func (c *managed) connect(parameters map[string]string) (*pgconn.HijackedConn, error) {
	to, err := pgconn.ParseConfig(c.server)
	if err != nil {
		return nil, err
	}
	to.Database, to.RuntimeParams = parameters["database"], parameters
	conn, err := pgconn.ConnectConfig(context.Background(), to)
	if err == nil {
		err = conn.SyncConn(context.Background())
	}
	if err != nil {
		return nil, err
	}
	return conn.Hijack()
}
