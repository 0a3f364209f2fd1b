package config

import "testing"

// Commands in messages run as they are printed, and show no password.
func TestCommandHasTheFlags(t *testing.T) {
	const secret = "c4n4ry"
	url, to := "postgres://shop:"+secret+"@h/orders?sslmode=disable", "redis://:"+secret+"@h?stream=orders"
	for _, c := range []struct {
		words, want string
		in          Input
	}{
		{"list", "postrider list", Input{Environ: []string{"POSTRIDER_DATABASE=" + url}}},
		{"list --state failed    # all", "postrider list --state failed --db sqlite:shop.db    # all", Input{Flags: map[string]string{"database": "sqlite:shop.db", "log_level": "debug"}}},
		{"list", "postrider list --db 'sqlite:it'\\''s my.db'", Input{Flags: map[string]string{"database": "sqlite:it's my.db"}}},
		{"list", "postrider list --config 'my settings.yaml' --schema out", Input{File: "my settings.yaml", Flags: map[string]string{"schema": "out"}}},
		{"list", "postrider list --db 'postgres://shop@h/orders?sslmode=disable&passfile=/a'", Input{Flags: map[string]string{"database": "postgres://shop@h/orders?sslmode=disable&passfile=/a"}}},
		{"list", "postrider list --db 'postgres://shop:PASSWORD@h/orders?sslmode=disable'", Input{Flags: map[string]string{"database": url}}},
		{"list", "postrider list --db 'postgres://h/orders?user=shop&password=PASSWORD'", Input{Flags: map[string]string{"database": "postgres://h/orders?user=shop&password=" + secret}}},
		{"list", `postrider list --db "$DATABASE_URL"`, Input{Flags: map[string]string{"database": url}, Environ: []string{"DATABASE_URL=" + url}}},
		{"list", "postrider list --db 'mysql://shop:PASSWORD@h/orders?tls=true'", Input{Flags: map[string]string{"database": "shop:@/" + secret + "@tcp(h)/orders?tls=true"}}},
		{"migrate up", "postrider migrate up --db postgres://h/a --direct-database postgres://h/b", Input{Flags: map[string]string{"database": "postgres://h/a", "direct_database": "postgres://h/b", "to": to}}},
		{"relay", "postrider relay --db sqlite:a --to 'redis://:PASSWORD@h?stream=orders' --route shop --wal-slot x", Input{Flags: map[string]string{"database": "sqlite:a", "to": to, "route": "shop", "wal.slot": "x"}}},
		{"relay", "postrider relay --to 'redis://shop@h?stream=orders&password_file=/run/pw'", Input{Flags: map[string]string{"to": "redis://shop@h?stream=orders&password_file=/run/pw"}}},
		{"relay", "postrider relay --to 'redis://PASSWORD@h?stream=orders'", Input{Flags: map[string]string{"to": "redis://" + secret + "@h?stream=orders"}}},
	} {
		l, got := loader{in: c.in, env: map[string]string{"DATABASE_URL": ""}}, Config{}
		if len(c.in.Environ) > 0 {
			l.env["DATABASE_URL"] = url
		}
		l.remember(&got)
		if command := got.Command(c.words); command != c.want {
			t.Errorf("got  %s\nwant %s", command, c.want)
		}
	}
}

func TestCommandsTakeTheCallersPrefix(t *testing.T) {
	environ := []string{"POSTRIDER_CALLER_PROGRAM=app postrider", "POSTRIDER_CALLER_MIGRATE=app migrate", "POSTRIDER_CALLER_WORK=app work"}
	for _, c := range []struct {
		words, want string
		flags       map[string]string
	}{
		{"retry --route a    # then", "app postrider retry --route a    # then", nil},
		{"migrate up", "app migrate    # if that changes nothing: app postrider migrate up", nil},
		{"migrate up    # after saving", "app postrider migrate up    # after saving", nil},
		{"migrate up", "app postrider migrate up --schema other", map[string]string{"schema": "other"}},
		{"relay --to DESTINATION    # or a file", "app work    # or, for a broker: app postrider relay --to DESTINATION", nil},
		{"relay", "app postrider relay --to stdout:", map[string]string{"to": "stdout:"}},
		{"health", "app postrider health", map[string]string{"schema": "other"}},
	} {
		loaded, err := Load(Input{Environ: environ, Flags: c.flags})
		if err != nil || len(loaded.Warnings) > 0 {
			t.Fatal(loaded, err)
		}
		if got := loaded.Command(c.words); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
