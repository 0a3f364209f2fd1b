package docs

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// ARCHITECTURE.md leads to every design page, and the manual's index to every other page.
func TestIndexHasEveryPage(t *testing.T) {
	pages, err := fs.Glob(os.DirFS(repository+"docs"), "*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatal(pages, err)
	}
	for _, page := range pages {
		if page == "design/worker.md" { // released binaries print its path, and it only points to the protocol
			continue
		}
		index, link := "docs/README.md", page
		if strings.HasPrefix(page, "design/") {
			index, link = "ARCHITECTURE.md", "docs/"+page
		}
		if !strings.Contains(textOf(t, repository+index), "]("+link+")") {
			t.Errorf("%s does not link to %s", index, link)
		}
	}
}

// releasedLinks are the pages and headings that the releases up to 0.6.0 print, or name in the packages and
// deployment files that they ship. Some name a heading in words, as in "see Shards in docs/operate/postgresql.md".
// To find those of a release, run the following, and leave out tests, benchmarks and comments in Go:
//
//	git grep -E 'docs/[a-z/-]+\.md|PROTOCOL\.md' COMMIT
var releasedLinks = []string{
	"clients/PROTOCOL.md",
	"clients/PROTOCOL.md#dead-connections",
	"clients/PROTOCOL.md#prefetch",
	"clients/PROTOCOL.md#progress",
	"docs/adopt.md",
	"docs/brokers.md",
	"docs/brokers/kafka.md",
	"docs/brokers/nats.md",
	"docs/brokers/pubsub.md",
	"docs/brokers/rabbitmq.md",
	"docs/dead-letters.md",
	"docs/design/worker.md",
	"docs/guide/adopt.md",
	"docs/guide/capture.md",
	"docs/guide/enqueue.md",
	"docs/guide/handlers.md#add-rename-or-remove-a-handler",
	"docs/guide/install.md",
	"docs/guide/node.md",
	"docs/guide/python.md",
	"docs/kubernetes.md",
	"docs/operate/deploy.md",
	"docs/operate/logins.md#rds-proxy",
	"docs/operate/mysql.md",
	"docs/operate/mysql.md#missing-tables",
	"docs/operate/postgresql.md",
	"docs/operate/postgresql.md#shards",
	"docs/operate/postgresql.md#streaming",
	"docs/operate/routes.md#rename-a-route",
	"docs/operate/sqlite.md",
	"docs/postgresql.md",
	"docs/prove.md",
	"docs/pubsub.md",
	"docs/reference/adopt.md",
	"docs/reference/messages.md",
	"docs/reference/mysql-sql.md",
	"docs/reference/prove.md",
	"docs/reference/settings.md",
	"docs/streaming.md",
}

// The links of released programs must still lead to the answer, if only through a link to its new location.
func TestPathsOfReleasedBinaries(t *testing.T) {
	if !slices.IsSorted(releasedLinks) {
		t.Error("releasedLinks is not sorted")
	}
	for _, link := range releasedLinks {
		file, heading, _ := strings.Cut(link, "#")
		if err := findTarget(t, file, heading); err != nil {
			t.Errorf("a release names %s: %v", link, err)
		}
	}
}
