package redisbroker

import (
	"fmt"
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	fields, err := encode(&m)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for i := 0; i < len(fields); i += 2 {
		values[fields[i].(string)] = fmt.Sprintf("%s", fields[i+1])
	}
	vectors.Page(t, "Redis", values, foreignIDs)
}
