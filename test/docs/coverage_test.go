package docs

import (
	"slices"
	"strings"
	"testing"
)

// byLanguage has the tests that take each block of a language, on whichever page it is.
var byLanguage = map[string]string{
	"crontab": "test/docs.TestCommandsExist",
	"go":      "test/docs.TestGoCompiles",
	"json":    "test/docs.TestJSONParses",
	"promql":  "test/docs.TestDocumentedMetricsExist",
	"sh":      "test/docs.TestShellParses",         // and TestCommandsExist and TestDocumentedCommandsRun
	"sql":     "test/docs.TestSQLRunsOnPostgreSQL", // or TestSQLRunsOnMySQL
	"url":     "test/docs.TestURLsLoad",
	"yaml":    "test/docs.TestYAMLLoads",
}

// pictures are no examples.
var pictures = []string{"drawing", "mermaid"}

// byPage has the number of the other blocks and their tests, by page and language.
var byPage = map[string]struct {
	blocks int
	tests  string
}{
	"README.md console":                    {1, "test/docs.TestFirstMessageInTheReadme"},
	"README.md js":                         {1, "test/docs.TestReadmeQuotesTheQuickStarts"},
	"README.md python":                     {1, "test/docs.TestReadmeQuotesTheQuickStarts"},
	"docs/brokers/kafka.md python":         {1, "test/brokers/kafka.TestSchemaRegistryRecipe"},
	"docs/guide/capture-changes.md python": {2, "test/program/capture/trigger.TestMigrationToolsFollowTheGuide"},
	"docs/guide/capture.md js":             {1, "test/docs.TestTheHandlersOfTheCapturePage"},
	"docs/guide/capture.md python":         {1, "test/docs.TestTheHandlersOfTheCapturePage"},
	"docs/guide/consume.md js":             {1, "test/clients/node.TestTheInboxOfTheGuide"},
	"docs/guide/demo.md text":              {1, "test/docs.TestDocumentedDemo"},
	"docs/guide/django-tasks.md python":    {4, "test/clients/python.TestTheGuideForDjango"},
	"docs/guide/django.md python":          {9, "test/clients/python.TestTheGuideForDjango test/clients/python.TestTheGuideForDjangoOnSQLite test/clients/python.TestTheGuideForDjangoOnMySQL"},
	"docs/guide/flask.md python":           {4, "test/clients/python.TestTheFlaskRecipeUnderGunicorn"},
	"docs/guide/packaging.md js":           {1, "test/clients/workers.TestInstallForSeveralPlatforms"},
	"docs/guide/packaging.md text":         {1, "test/clients/workers.TestInstallForSeveralPlatforms"},
	"docs/guide/packaging.md toml":         {2, "test/clients/workers.TestInstallForSeveralPlatforms test/clients/python.TestTheRecipeForHatchling"},
	"docs/guide/java.md java":              {4, "test/docs.TestTheJavaRecipesRun"},
	"docs/guide/nestjs.md ts":              {3, "test/clients/node.TestTheGuideForNestJS"},
	"docs/guide/nextjs.md ts":              {5, "test/clients/node.TestTheGuideForNextJS"},
	"docs/guide/node-orms.md ts":           {2, "test/clients/node.TestThePackageWithEachDriver"},
	"docs/guide/node-recipes.md js":        {10, "test/clients/node.TestThePackageWithEachDriver test/clients/node.TestSchemaTools test/clients/node.TestSentryGetsEachFailedCall"},
	"docs/guide/node-testing.md js":        {2, "test/clients/node.TestThePackageWithEachDriver test/clients/node.TestTheGuidesTestOfCodeThatCommits"},
	"docs/guide/node.md js":                {5, "test/clients/node.TestTheGuideForNode test/clients/node.TestThePackageWithEachDriver test/clients/node.TestTheServerOfTheGuideForNode"},
	"docs/guide/nuxt.md ts":                {3, "test/clients/node.TestTheGuideForNuxt"},
	"docs/guide/python-errors.md python":   {2, "test/clients/python.TestTheRecipeForSentry"},
	"docs/guide/python-recipes.md python":  {7, "test/clients/python.TestTheGuideForPython test/clients/python.TestAlembic test/clients/python.TestTheQuickStart test/clients/python.TestTheRecipeForFastAPI"},
	"docs/guide/python-testing.md python":  {3, "test/clients/python.TestTheQuickStart test/clients/python.TestTheRecipeForSQLite test/clients/python.TestTheRecipeForFastAPI"},
	"docs/guide/python.md python":          {5, "test/clients/python.TestTheQuickStart"},
	"docs/guide/start.md console":          {11, "test/docs.TestFirstSteps"},
	"docs/operate/sleep.md js":             {1, "test/clients/node.TestWorkerOnDemandEndsAndSurvivesAFailedStart"},
	"docs/operate/sleep.md python":         {1, "test/clients/python.TestDeliverAfterEachCommitBillsEveryOrder"},
	"docs/operate/status.md text":          {2, "test/docs.TestStatusPrintsWhatThePageShows test/docs.TestDocumentedDoctor"},
	"docs/operate/verify.md text":          {1, "test/docs.TestVerifyCommands"},
	"docs/reference/sql.md js":             {2, "test/clients/node.TestTheLinesOfTheSQLReference"},
	"docs/reference/sql.md python":         {2, "test/clients/python.TestTheLinesOfTheSQLReference"},
}

func TestEachBlockHasATest(t *testing.T) {
	shown := map[string]int{}
	for _, b := range allBlocks(t) {
		key := b.page + " " + b.language
		shown[key]++
		if byLanguage[b.language] == "" && byPage[key].tests == "" && !slices.Contains(pictures, b.language) {
			t.Errorf("no test has this block. Write one, and add it to byPage as %q:\n%s", key, b.text)
		}
	}
	for key, listed := range byPage {
		if shown[key] != listed.blocks {
			t.Errorf("%q has %d blocks, but byPage says %d. Check that its tests take each, and correct the number", key, shown[key], listed.blocks)
		}
	}
	scripts := blocksIn(t, "sh")
	for part := range ownSetup {
		if !slices.ContainsFunc(scripts, func(b block) bool { return strings.Contains(b.text, part) }) {
			t.Errorf("ownSetup has %q, but there is no such block", part)
		}
	}
}

func TestTheTestsOfBlocksExist(t *testing.T) {
	ofPages := map[string]string{}
	for key, listed := range byPage {
		ofPages[key] = listed.tests
	}
	for _, table := range []map[string]string{byLanguage, ofPages, ownSetup, ownTables} {
		for key, tests := range table {
			for test := range strings.FieldsSeq(tests) {
				if folder, name, _ := strings.Cut(test, "."); !testsOf(t, folder)[name] {
					t.Errorf("%s: there is no test %s", key, test)
				}
			}
		}
	}
}
