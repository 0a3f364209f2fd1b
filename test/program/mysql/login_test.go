package mysql_test

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/certs"
)

// These tests change the server, so they take turns on one of their own.
func TestOnAServerWithTLSAndBinlog(t *testing.T) {
	t.Parallel()
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		files, err := certs.Write(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		server := mysqltest.Server(t, f, "--log-bin=binlog", "--performance-schema=ON", "--ssl-ca="+files.CA, "--ssl-cert="+files.ServerCert, "--ssl-key="+files.ServerKey)
		t.Run("the manual's table", func(t *testing.T) {
			servers := certs.Servers{TLS: mysqltest.URL(server.Database(t))}
			if f == mysqltest.MariaDB { // MySQL makes certificates by itself
				servers.Plain = mysqltest.URL(mysqltest.Server(t, f, "--skip-ssl").Database(t))
			}
			certs.CheckTable(t, "MySQL", servers, files)
		})
		for name, test := range map[string]func(shop){
			"certificates": func(s shop) { certificatesAreChecked(s, files) },
			"passwords":    aNewPasswordNeedsNoRestart,
			"locks":        aBlockingSessionIsNamed,
			"consumer":     aFrozenConsumerIsNamed,
			"doctor":       doctorsAdviceMendsTheServer,
			"transaction":  aLongTransactionHoldsUpAMigration,
		} {
			if waits := name == "passwords" || name == "transaction"; waits && f != mysqltest.MariaDB && testsize.PickWide(0, 1) == 0 {
				continue
			}
			t.Run(name, func(t *testing.T) {
				s := open(t, server.Database(t))
				s.run(0, "migrate up --shards 2")
				test(s)
			})
		}
	})
}

func certificatesAreChecked(s shop, files certs.Files) {
	s.exec("CREATE USER secure REQUIRE X509; GRANT SELECT ON " + s.root.DBName + ".* TO secure")
	url := s.as("secure") + "?ssl-cert=" + files.ClientCert + "&ssl-key=" + files.ClientKey
	alias := strings.Replace(url, "127.0.0.1", "localhost", 1)
	s.at(url+"&ssl-ca="+files.CA).run(0, "status")
	s.at(alias+"&ssl-mode=VERIFY_CA&ssl-ca="+files.CA).run(0, "status")
	s.at(alias+"&ssl-ca="+files.CA).run(3, "status", "ssl-mode=VERIFY_CA")
	s.at(url+"&ssl-mode=REQUIRED&ssl-ca="+files.OtherCA).run(3, "status", "unknown authority")
	s.at(s.as("secure"), "MYSQL_PWD="+password).run(3, "status", s.as("secure"), "Access denied", "correct the password")
}

func aNewPasswordNeedsNoRestart(s shop) {
	s.exec("CREATE USER rotating; GRANT ALL ON " + s.root.DBName + ".* TO rotating")
	file, url := s.file(""), s.as("rotating")
	for content, relay := range map[string]shop{
		password:                            s.at(url + "?password_file=" + file),
		s.as("rotating:" + password):        s.at("", "POSTRIDER_DATABASE_FILE="+file),
		password + "\n2100-01-01T00:00:00Z": s.at(url+"?login=command", "POSTRIDER_PASSWORD_COMMAND=cat "+file),
	} {
		set := func(to string) {
			s.exec("ALTER USER rotating IDENTIFIED BY '" + to + "'")
			s.must(os.WriteFile(file, []byte(strings.Replace(content, password, to, 1)), 0o600))
		}
		set(password + "1")
		running := relay.start(relayCommand + " --lease 3s")
		running.Said(s.send("before"))
		set(password + "2")
		var connections string
		s.must(s.db.QueryRow("SELECT group_concat(id) FROM information_schema.processlist WHERE user = 'rotating'").Scan(&connections))
		for id := range strings.SplitSeq(connections, ",") {
			_, _ = s.db.Exec("KILL " + id) // the relay may have closed it
		}
		running.Said(s.send("after"))
		running.Terminate() // a KILL during a commit gives exit code 4
	}
	keys := []string{"AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=" + password, "AWS_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true"}
	s.at(url+"?login=rds-iam", keys...).run(3, "doctor", "rds-db:connect", "AWSAuthenticationPlugin")
}

func TestASilentServer(t *testing.T) {
	t.Parallel()
	s := shop{T: t}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	defer silent.Close()
	s.at("mysql://shop@"+silent.Addr().String()+"/shop?connect_timeout=1").run(3, "status", "no MySQL server has answered")
}
