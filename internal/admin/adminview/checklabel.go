package adminview

// checkLabels has the labels that differ from the names of their checks.
var checkLabels = map[string]string{
	"adopted":                "adopted table",
	"captured":               "captured table",
	"commits":                "durability",
	"engine":                 "storage engine",
	"freezing":               "wraparound",
	"inboxes":                "inbox retention",
	"log":                    "message table",
	"packets":                "packet size",
	"programs":               "SQLite library",
	"rights":                 "privileges",
	"settings":               "configuration",
	"slot":                   "replication slot",
	"slots":                  "slot capacity",
	"space":                  "disk usage",
	"stream":                 "streaming",
	"transactions elsewhere": "transactions",
	"upload":                 "large payloads",
	"zones":                  "time zones",
}

// CheckLabel returns what people see for a check of postrider doctor. name is its name in JSON, which
// never changes.
func CheckLabel(name string) string {
	if label, ok := checkLabels[name]; ok {
		return label
	}
	return name
}
