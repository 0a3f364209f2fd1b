package mysqlstore_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/store/mysqlstore"
)

func TestALoginWithATokenHasMoreTime(t *testing.T) {
	quiet := &mysql.NopLogger{}
	for want, logger := range map[time.Duration]mysql.Logger{10 * time.Second: quiet, 40 * time.Second: mysqlurl.TokenLogger{Logger: quiet}} {
		synctest.Test(t, func(t *testing.T) {
			config := mysql.NewConfig()
			config.DBName, config.Logger = "shop", logger
			if err := config.Apply(mysql.BeforeConnect(func(ctx context.Context, _ *mysql.Config) error {
				<-ctx.Done()
				return ctx.Err() // so the driver never dials
			})); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := mysqlstore.Open(t.Context(), config); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != want {
				t.Errorf("the login ended after %v, want %v: %v", time.Since(began), want, err)
			}
		})
	}
}
