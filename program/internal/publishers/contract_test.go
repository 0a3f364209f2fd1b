package publishers

import (
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	line, err := lineOf(&m)
	if err != nil {
		t.Fatal(err)
	}
	vectors.Page(t, "Standard output", vectors.Texts(t, string(line)), uuid.Nil)
}
