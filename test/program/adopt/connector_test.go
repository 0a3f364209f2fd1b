package adopt_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/transport/debezium"
)

func TestConnectorFiles(t *testing.T) {
	t.Parallel()
	const (
		router = "io.debezium.transforms.outbox.EventRouter"
		plain  = "# shop\ndatabase.password=hunter2\ntransforms=r\ntransforms.r.type = " + router + "\ntransforms.r.route.topic.replacement: shop.\\\n  ${routedByValue}\n"
		yaml   = "kind: Secret\nstringData: {password: hunter2}\n---\nkind: KafkaConnector\nspec:\n  class: Postgres\n  config:\n    tasks.max: 1\n    transforms: r\n" +
			"    transforms.r.type: " + router + "\n    transforms.r.route.topic.replacement: shop.${routedByValue}\n"
		server = "debezium.source.database.password=hunter2\ndebezium.transforms=r\ndebezium.transforms.r.type=" + router + "\ndebezium.transforms.r.route.topic.replacement=shop.$${routedByValue}\n"
	)
	r := newRig(t, `CREATE TABLE outbox (id uuid PRIMARY KEY, aggregatetype text, aggregateid text, customer text, type text, payload bytea)`)
	for _, c := range []struct {
		file string
		code int
		says string
	}{
		{plain, 0, "shop.…"},
		{"\ufeff" + strings.ReplaceAll(strings.Replace(plain, "\\\n  ", "", 1), "\n", "\r\n"), 0, "shop.…"},
		{plain + "transforms.r.table.field.event.payload.id=customer\nvalue.converter=io.debezium.converters.ByteBufferConverter", 0, "column customer"},
		{plain + "transforms=r,s\ntransforms.s.type=" + router, 2, "several routers"},
		{plain + `database.password=hunter2\u12`, 2, "not a valid properties file"},
		{yaml, 0, "shop.…"},
		{yaml + "---\n" + yaml, 2, "several KafkaConnectors"},
		{yaml + "    database.password: *hunter2", 2, "not valid YAML"},
		{server + "debezium.format.schemas.enable=false", 0, "shop.…"},
		{server, 2, "schemas.enable"},
		{"hunter2", 2, "neither JSON"},
	} {
		file := filepath.Join(t.TempDir(), "connector")
		must(0, os.WriteFile(file, []byte(c.file), 0o600))(t)
		if out := r.run(c.code, c.says, "adopt", "--table", "outbox", "--from-debezium", file, "--sql"); strings.Contains(out, "hunter") {
			t.Errorf("the password is printed:\n%s", out)
		}
	}
	record := must(debezium.MakeRecord(`{"format": {"json_headers": true}, "headers": [{"name": "id", "value": "a"}]}`, nil))(t)
	if got := string(record.Headers[0].Value); got != `"a"` {
		t.Errorf("Debezium Server's header is %s", got)
	}
}
