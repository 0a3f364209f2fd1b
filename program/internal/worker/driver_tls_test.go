package worker

import (
	"strings"
	"testing"
)

// configError validates a start, which connects to nothing.
func configError(s start) error {
	s.Type, s.Handlers = "start", []handler{{Name: "billing", Topics: []string{"orders"}}}
	_, err := s.config(nil)
	return err
}

func TestURLMustChooseTLSIfTheDriverDoesNotPassItOn(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	const postgres, mysql = "postgres://shop:hunter2@db.example/shop", "mysql://shop:hunter2@db.example/shop"
	const never, ifItVerifies, always = "", "verifies", "verifies hidden"
	for url, refused := range map[string]string{
		postgres: always,
		postgres + "?ssl_min_protocol_version=TLSv1.3":   always,
		"postgres://localhost:5432,db.example:5432/shop": always,
		"postgres://localhost/shop?hostaddr=192.0.2.1":   always,
		mysql: always,

		"postgres://localhost/shop":   ifItVerifies,
		"postgres://[::1]/shop":       ifItVerifies,
		"mysql://shop@127.0.0.1/shop": ifItVerifies,

		"postgres:///shop?host=/run/postgresql":         never,
		"mysql://shop@localhost/shop?socket=/run/mysql": never,
		"sqlite:shop.db":                    never,
		postgres + "?sslmode=verify-full":   never,
		postgres + "?sslmode=require":       never,
		postgres + "?sslmode=prefer":        never,
		postgres + "?sslmode=disable":       never,
		postgres + "?ssl=false":             never,
		postgres + "?sslrootcert=system":    never,
		mysql + "?ssl-mode=VERIFY_IDENTITY": never,
		mysql + "?ssl-mode=PREFERRED":       never,
		mysql + "?ssl_verify_identity=true": never,
		mysql + "?useSSL=false":             never,
	} {
		for _, driver := range []driverTLS{driverHidden, driverVerifies} {
			err := configError(start{DatabaseURL: url, DriverTLS: driver})
			if (err != nil) != strings.Contains(refused, string(driver)) {
				t.Errorf("%s, %s: got %v", url, driver, err)
			}
			if err != nil && (!strings.Contains(err.Error(), ": add ssl") || strings.Contains(err.Error(), "hunter2")) {
				t.Errorf("%s, %s: want advice without the password, got %v", url, driver, err)
			}
		}
	}

	direct := start{DatabaseURL: postgres + "?sslmode=verify-full", Settings: map[string]any{"direct_database": postgres}, DriverTLS: driverHidden}
	if err := configError(direct); err == nil || !strings.Contains(err.Error(), "direct_database has none") {
		t.Errorf("a bare direct_database: got %v", err)
	}
	for _, s := range []start{{DatabaseURL: postgres}, {DatabaseURL: postgres, DriverTLS: driverHidden, TLS: &tlsOptions{Verify: "full"}}} {
		if err := configError(s); err != nil {
			t.Error(err)
		}
	}
	t.Setenv("PGSSLMODE", "prefer")
	if err := configError(start{DatabaseURL: postgres, DriverTLS: driverHidden}); err != nil {
		t.Error(err)
	}
}
