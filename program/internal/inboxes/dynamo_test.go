package inboxes

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/google/uuid"
)

// throttled has every item, and answers only for so many keys of a call.
type throttled int

func (most throttled) BatchGetItem(_ context.Context, in *dynamodb.BatchGetItemInput, _ ...func(*dynamodb.Options)) (*dynamodb.BatchGetItemOutput, error) {
	wanted := in.RequestItems["t"]
	seen := map[string]bool{}
	for _, key := range wanted.Keys {
		seen[key["id"].(*types.AttributeValueMemberS).Value] = true
	}
	if len(seen) != len(wanted.Keys) || len(seen) > 100 || !*wanted.ConsistentRead {
		return nil, errors.New("keys repeat or are too many, or the read is not consistent")
	}
	n := min(int(most), len(wanted.Keys))
	return &dynamodb.BatchGetItemOutput{
		Responses:       map[string][]map[string]types.AttributeValue{"t": wanted.Keys[:n]},
		UnprocessedKeys: map[string]types.KeysAndAttributes{"t": {Keys: wanted.Keys[n:]}},
	}, nil
}

func TestAKeyThatDynamoDBLeavesOutIsNotMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ids []uuid.UUID
		for range 250 {
			id := uuid.New()
			ids = append(ids, id, id)
		}
		of := func(most throttled) *Inbox {
			return &Inbox{timeout: lookTimeout, lookUp: (&dynamo{client: most, table: "t", key: "id"}).lookUp}
		}
		if handled, err := of(30).Handled(t.Context(), "billing", ids); err != nil || len(handled) != 250 {
			t.Errorf("%d of 250 are handled: %v", len(handled), err)
		}
		if _, err := of(0).Handled(t.Context(), "billing", ids); err == nil || !strings.Contains(err.Error(), "throttled") {
			t.Errorf("without any answer: %v", err)
		}
	})
}
