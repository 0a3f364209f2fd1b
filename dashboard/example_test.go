package dashboard_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/store/sqlitestore"
)

func ExampleNew() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	dir, err := os.MkdirTemp("", "shop")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := sqlitestore.Open(ctx, filepath.Join(dir, "shop.db"), sqlitestore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	d, err := dashboard.New(dashboard.Config{
		Store: sqlitestore.NewAdmin(store.DB()), // or pgstore.NewAdmin(pool, "postrider")
		Access: dashboard.Access{Identify: func(*http.Request) (dashboard.User, bool) {
			return dashboard.User{}, false // ask your own authentication here
		}},
	})
	if err != nil {
		log.Fatal(err)
	}
	go d.Run(ctx)

	mux := http.NewServeMux()
	mux.Handle("/outbox/", http.StripPrefix("/outbox", d))

	w := httptest.NewRecorder()
	mux.ServeHTTP(w, httptest.NewRequest("GET", "/outbox/failures", nil))
	fmt.Println(w.Result().Status)
	// Output: 403 Forbidden
}
