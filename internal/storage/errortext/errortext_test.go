package errortext

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/storage/waits"
)

const url = "https://example.com:8443/orders"

// Released relays write and compare these texts.
var released = []struct {
	wait            waits.Wait
	lastError, text string
}{
	{waits.Wait{Reason: waits.Turn}, "", "waits for its turn in a large backlog"},
	{waits.Wait{Reason: waits.Turn}, "status 502", "waits for its turn among refused messages; the destination's last error: status 502"},
	{waits.Wait{Reason: waits.Turn, For: url}, "", "waits for destination https://example.com:8443/orders, which is slow"},
	{waits.Wait{Reason: waits.Outage, For: url}, "dial: connection refused", "waits for destination https://example.com:8443/orders: dial: connection refused"},
	{waits.Wait{Reason: waits.Outage, For: "orders"}, "a disk, which is slow", "waits for destination orders: a disk, which is slow"},
	{waits.Wait{Reason: waits.Outage}, "", "waits for destination : "},
	{waits.Wait{Reason: waits.Topic}, "", "waiting for a relay of this route that takes the topic"},
	{waits.Wait{Reason: waits.TopicDropped}, "", "no relay of this route takes the topic any more: add the topic and retry, or discard"},
	{waits.Wait{Reason: waits.Succeeded}, "", "its shard was released during its call, which then succeeded"},
	{waits.Wait{Reason: waits.CutOff}, "", "its shard was released during its call, which was cut off by a stop"},
	{waits.Wait{Reason: waits.Undecided}, "", "its shard was released during its call, which ended without a result for this message"},
	{
		waits.Wait{Reason: waits.Running, For: `web "1"`, Call: waits.Call{Token: "A-B", Crashes: 2}}, "",
		`its shard was released during its call, which continued in relay "web \"1\"" (handover A-B after 2 crashes)`,
	},
}

func TestSentencesAreWrittenAsReleased(t *testing.T) {
	for _, c := range released {
		row := Write(waits.Facts{Wait: c.wait}, c.lastError)
		if row.Error != c.text || row.Wait() != c.wait || DestinationError(c.wait, c.text) != c.lastError {
			t.Errorf("%+v is written as %q, and read as %+v with the error %q", c.wait, row.Error, row.Wait(), DestinationError(c.wait, c.text))
		}
	}
}

func TestASentenceCountsBeforeMissingOrOutdatedColumns(t *testing.T) {
	outdated := Row{For: "elsewhere", Token: "X-Y", Crashes: 7}
	for _, c := range released {
		for _, row := range []Row{{}, outdated} {
			row.Error, row.Reason = c.text, c.wait.Reason
			if got := row.Wait(); got != c.wait {
				t.Errorf("%+v is read as %+v", row, got)
			}
		}
	}
}

func TestTheColumnHasADestinationThatTheSentenceCannotShow(t *testing.T) {
	want := waits.Wait{Reason: waits.Outage, For: "shop: orders"}
	if row := Write(waits.Facts{Wait: want}, "down"); row.Wait() != want {
		t.Errorf("%q is read as %+v", row.Error, row.Wait())
	}
}

func TestGiveUpIsReadFromTheSentenceOrTheColumn(t *testing.T) {
	const declined = `the card "4242" is declined`
	const text = `its give-up function is next, after the error "the card \"4242\" is declined"`
	if got := Write(waits.Facts{GiveUp: new(declined)}, "down").Error; got != text+": down" {
		t.Errorf("it is written as %q", got)
	}
	for name, c := range map[string]struct {
		row  Row
		want *string
	}{
		"a released sentence":          {Row{Error: text + ": down"}, new(declined)},
		"a later released sentence":    {Row{Error: text, GiveUp: new("earlier")}, new(declined)},
		"a sentence that is cut off":   {Row{Error: text[:60], GiveUp: new(declined)}, new(declined)},
		"a call that is cut off":       {Write(waits.Facts{Wait: waits.Wait{Reason: waits.CutOff}, GiveUp: new(declined)}, ""), new(declined)},
		"a later call that is cut off": {Row{Error: callCutOff, Reason: waits.CutOff, GiveUp: new(declined)}, nil},
		"a later error":                {Row{Error: "locked", GiveUp: new(declined)}, nil},
	} {
		if diff := cmp.Diff(c.want, c.row.Read().GiveUp); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// These are the comparisons of 0.8.0.
func TestNoReleaseFindsASentenceInAHandlersError(t *testing.T) {
	beginnings := []string{leftCall, unleasedCall, waitsForTurn, waitsForDestination, waitsForTopic, topicDropped, givingUp}
	anywhere := []string{snoozed, PartlyCommitted, NoFunction}
	for _, words := range append(beginnings, anywhere...) {
		for _, text := range []string{words, words + words, strings.ToUpper(words), "then " + words + `"x"`} {
			row := Write(waits.Facts{}, text)
			if row.Text() != text {
				t.Errorf("%q is shown as %q", text, row.Text())
			}
			stored := strings.ToLower(row.Error)
			for _, beginning := range beginnings {
				if strings.HasPrefix(stored, beginning) {
					t.Errorf("%q begins with %q", row.Error, beginning)
				}
			}
			for _, phrase := range anywhere {
				if strings.Contains(stored, phrase) {
					t.Errorf("%q contains %q", row.Error, phrase)
				}
			}
		}
	}
}

func TestHidingKeepsOnlyTheRelaysWords(t *testing.T) {
	const outage = "waits for destination mail: "
	for _, c := range []struct {
		reason     waits.Reason
		text, want string
	}{
		{waits.None, "no customer anna", Hidden},
		{waits.None, "waits for destination anna", Hidden},
		{waits.None, leftCall + "anna", Hidden},
		{waits.None, "", ""},
		{waits.Snoozed, "anna: snoozed for 1m30s: anna", "snoozed for 1m30s: " + Hidden},
		{waits.Incomplete, "anna: a retry will skip it: anna", Hidden + "; a retry will skip it"},
		{waits.NoFunction, "snoozed for 10s: anna " + NoFunction + " anna", "snoozed for 10s: " + NoFunction + " " + Hidden},
		{waits.Outage, outage + "anna", outage + Hidden},
		{waits.Outage, givingUpAfter("anna", outage+"anna"), Hidden},
		{waits.Turn, waitsForTurn + amongRefused + "anna", waitsForTurn + amongRefused + Hidden},
		{waits.Turn, waitsForTurn + inBacklog, waitsForTurn + inBacklog},
		{waits.Succeeded, callSucceeded, callSucceeded},
		{waits.TopicDropped, topicDropped, topicDropped},
		{waits.Topic, givingUpAfter("anna", waitsForTopic), waitsForTopic},
	} {
		got := HideError(c.reason, c.text)
		if again := HideError(c.reason, got); got != c.want || again != got {
			t.Errorf("%q becomes %q and then %q, want %q", c.text, got, again, c.want)
		}
	}
}
