package mysqlurl

import (
	"fmt"
	"strings"
	"testing"
)

func TestSpellings(t *testing.T) {
	t.Setenv(PasswordVariable, "env")
	for text, want := range map[string]string{
		"mysql://u@h/d": "mysql://u@h:3306/d env preferred 10s",
		"MariaDB://u:p%40%2F@[::1]:7/d?tls=false&timeout=2s":                    "mysql://u@[::1]:7/d p@/ off 2s",
		"mysql://u:p@h/d?ssl-mode=REQUIRED&reconnect=true":                      "mysql://u@h:3306/d p required 10s",
		"mysql://u:p@h/d?sslaccept=strict&connection_limit=5&connect_timeout=3": "mysql://u@h:3306/d p verified 3s",
		`mysql2://u:p@h/d?ssl={"rejectUnauthorized":true}`:                      "mysql://u@h:3306/d p verified 10s",
		"mysql+pymysql://u:p@/d?unix_socket=/run/m.sock&charset=utf8mb4":        "mysql://u@localhost/d?socket=/run/m.sock p off 10s",
		"jdbc:mysql://h/d?user=u&password=p&useSSL=true&connectTimeout=500":     "mysql://u@h:3306/d p required 500ms",
		"mysql://u:p@h/d?sslmode=verify-full&useSSL=false":                      "mysql://u@h:3306/d p verified 10s",
		"mysql://u:p@h/d?ssl-mode=VERIFY_CA":                                    "mysql://u@h:3306/d p verified 10s",

		"trilogy://u:p@h/d?serverVersion=8.0&schema=public":             "mysql://u@h:3306/d p preferred 10s",
		"jdbc:mysql://u:p@h/d?prepStmtCacheSize=250":                    "mysql://u@h:3306/d p preferred 10s",
		"jdbc:aws-wrapper:mysql://u:p@h/d?wrapperPlugins=failover,efm2": "mysql://u@h:3306/d p preferred 10s",
		"u:p@/:?#%41@tcp(h:7)/d?parseTime=true&tls=true":                "mysql://u@h:7/d p@/:?#%41 verified 10s",
		"mysql://u:p%40@tcp([::1]:7)/d":                                 "mysql://u@[::1]:7/d p@ preferred 10s",
		"mysql@tcp(h)/d?allowNativePasswords=true":                      "mysql://mysql@h:3306/d env preferred 10s",
		"u:p@unix(/cloudsql/a:b:c)/d?timeout=2s":                        "mysql://u@localhost/d?socket=/cloudsql/a:b:c p off 2s",
		"u:p@/d":                                                        "mysql://u@127.0.0.1:3306/d p preferred 10s",
	} {
		u, err := Read(text)
		if err != nil || !Is(text) {
			t.Errorf("%s: %v", text, err)
			continue
		}
		tls := "verified"
		switch {
		case u.TLS == nil:
			tls = "off"
		case u.AllowFallbackToPlaintext:
			tls = "preferred"
		case u.TLS.InsecureSkipVerify:
			tls = "required"
		}
		if got := fmt.Sprintf("%s %s %s %s", u, u.Passwd, tls, u.Timeout); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestMistakesAreNamedWithoutThePassword(t *testing.T) {
	for text, want := range map[string]string{
		"u:s3cret@tcp(h)/d?tls=custom":             "VERIFY_IDENTITY",
		"u:s3cret@tcp(h)/d?serverPubKey=k":         "serverPubKey",
		"u:s3cret@tcp(h)/":                         "names no database",
		"mysql://h/d?wrapperPlugins=efm2,iam":      "login=rds-iam",
		"mysql://u:1/s3cret@h/d":                   "%2F",
		"mysql://u:1?s3cret@h/d":                   "%3F",
		"mysql:s3cret":                             Form,
		"mysql://u:s3cret@h":                       "names no database",
		"mysql://u:s3cret@h:70000/d":               "port",
		"mysql://u:s3cret@a:1,b:2/d":               "several hosts",
		"mysql://u:s3cret@h/d?sslmod=require":      `"sslmod"`,
		"mysql://h/d?password=a&s3cret":            "%26",
		"mysql://h/d?ssl-mode=s3cret":              "VERIFY_IDENTITY",
		"mysql://h/d?ssl-ca=":                      "PEM",
		"mysql://h/d?sslcert=tls.go":               "has no certificate",
		"mysql://h/d?ssl-cert=tls.go":              "ssl-key",
		"mysql://h/d?password_file=s3cret":         "cannot be read",
		"mysql://u:s3cret@h/d?password_file=f":     "keep one",
		"mysql://h/d?login=s3cret":                 "rds-iam",
		"mysql://h/d?login=rds-iam":                "needs TLS",
		"mysql://h/d?allowCleartextPasswords=true": "needs TLS",
	} {
		if _, err := Read(text); !Is(text) || err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestATokenGoesOnlyOverAProtectedConnection(t *testing.T) {
	for rest, want := range map[string]bool{"h/d?login=command": false, "h/d?login=command&tls=true": true, "127.0.0.1/d?login=rds-iam": true, "h/d?tls=true": false} {
		if u, err := Read("mysql://u@" + rest); err != nil || u.AllowCleartextPasswords != want {
			t.Errorf("%s: want %v, error %v", rest, want, err)
		}
	}
}
