package dashboard_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/testkit/memstore"
)

func ExampleNew() {
	d, err := dashboard.New(dashboard.Config{
		Store: memstore.NewAdmin(memstore.New(memstore.Options{})), // or pgstore.NewAdmin(pool, "postrider")
		Access: dashboard.Access{Identify: func(*http.Request) (dashboard.User, bool) {
			return dashboard.User{}, false // ask your own authentication here
		}},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go d.Run(ctx)

	mux := http.NewServeMux()
	mux.Handle("/outbox/", http.StripPrefix("/outbox", d))

	w := httptest.NewRecorder()
	mux.ServeHTTP(w, httptest.NewRequest("GET", "/outbox/failures", nil))
	fmt.Println(w.Result().Status)
	// Output: 403 Forbidden
}
