package node

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/ports"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
)

// A project outside the checkout installs the built file, and follows the guide with pg and with Prisma.
func TestTheGuideForNode(t *testing.T) {
	text, err := os.ReadFile("../../../docs/guide/node.md")
	if err != nil {
		t.Fatal(err)
	}
	whole := string(text)
	withPg, _, _ := strings.Cut(whole, "### With Prisma")
	if name := filepath.Base(npm.Packed(t)); !strings.Contains(withPg, "/"+name+" ") {
		t.Errorf("the guide does not install %s", name)
	}
	for name, page := range map[string]string{"pg": withPg, "Prisma": whole} {
		t.Run(name, func(t *testing.T) {
			port, err := ports.Free(1)
			if err != nil {
				t.Fatal(err)
			}
			dir := emptyProject(t)
			blocks := map[string][]string{}
			for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(// (\\S+)\n)?(.*?)```").FindAllStringSubmatch(page, -1) {
				language, file, content := block[1], block[3], strings.ReplaceAll(block[4], "3000", strconv.Itoa(port[0]))
				if file == "" {
					blocks[language] = append(blocks[language], content)
				} else if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if len(blocks["sh"]) != 3 || len(blocks["text"]) != 1 {
				t.Fatalf("want three scripts and one output: %q", blocks)
			}
			env := []string{"DATABASE_URL=" + pgtest.Database(t),
				"PATH=" + filepath.Dir(programs.Path(programs.Postrider)) + string(os.PathListSeparator) + os.Getenv("PATH")}
			shell(t, dir, `npm install "$PACKED"; if [ -f schema.prisma ]; then ../node_modules/.bin/prisma generate; fi`, "PACKED="+npm.Packed(t))
			shell(t, dir, blocks["sh"][1], env...)
			billing := programs.Start(t, programs.Environment(t, env...), "/bin/sh", "-c", `cd "$0" && exec node billing.mjs`, dir)
			billing.Said("listening")
			shell(t, dir, blocks["sh"][2], env...)
			billing.Said("skipped ")
			billing.Kill()
			if got := billing.Output.String(); got != blocks["text"][0] {
				t.Errorf("the consumer has printed:\n%s", got)
			}
			if got := shell(t, dir, `psql "$DATABASE_URL" -XAtc 'SELECT order_id FROM invoices'`, env...); got != "4711\n" {
				t.Errorf("the invoices are %q", got)
			}
		})
	}
}
