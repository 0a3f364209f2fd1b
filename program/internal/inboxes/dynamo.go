package inboxes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox/dynamoinbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/publishers"
)

const dynamoScheme = "dynamodb"

// dynamoBatch is the maximum number of keys in one BatchGetItem. It refuses a key that repeats.
// See https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_BatchGetItem.html.
const dynamoBatch = 100

// dynamo is an inbox of package dynamoinbox.
type dynamo struct {
	client     dynamoReader
	scanner    dynamodb.ScanAPIClient
	table, key string
}

type dynamoReader interface {
	BatchGetItem(context.Context, *dynamodb.BatchGetItemInput, ...func(*dynamodb.Options)) (*dynamodb.BatchGetItemOutput, error)
}

func openDynamo(ctx context.Context, at Address) (*Inbox, error) {
	if at.Schema != "" {
		return nil, errSchema
	}
	u, err := brokerurl.ParseName(dynamoScheme, at.URL, "region", "key_attribute")
	if err != nil {
		return nil, wrongURL(err)
	}
	settings, err := publishers.AWSSettings(ctx, u.Value("region"))
	if err != nil {
		return nil, advice.Usage(err, "")
	}
	client := dynamodb.NewFromConfig(settings)
	d := &dynamo{
		client: client, scanner: client,
		table: cmp.Or(u.Path, dynamoinbox.DefaultTable), key: cmp.Or(u.Value("key_attribute"), dynamoinbox.DefaultKeyAttribute),
	}
	return &Inbox{name: dynamoScheme + "://" + d.table, lookUp: d.lookUp, search: d.search, close: func() error { return nil }}, nil
}

func (d *dynamo) lookUp(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	byKey := make(map[string]uuid.UUID, len(ids))
	for _, id := range ids {
		byKey[stored.DynamoInboxKey(id, consumer)] = id
	}
	handled := make(map[uuid.UUID]time.Time, len(ids))
	for keys := range slices.Chunk(slices.Collect(maps.Keys(byKey)), dynamoBatch) {
		items, err := d.get(ctx, keys)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			if key, ok := item[d.key].(*types.AttributeValueMemberS); ok {
				handled[byKey[key.Value]] = time.Time{}
			}
		}
	}
	return handled, nil
}

// search reads only the first page of the table, at most 1 MB, because each page costs money.
// See https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_Scan.html.
func (d *dynamo) search(ctx context.Context, consumer string) (bool, error) {
	page, err := d.scanner.Scan(ctx, &dynamodb.ScanInput{TableName: &d.table})
	if err != nil {
		return false, err
	}
	for _, item := range page.Items {
		key, ok := item[d.key].(*types.AttributeValueMemberS)
		if !ok {
			continue
		}
		idText, _, _ := strings.Cut(key.Value, "#")
		id, err := uuid.Parse(idText)
		if err == nil && key.Value == stored.DynamoInboxKey(id, consumer) {
			return true, nil
		}
	}
	return false, nil
}

// get returns the items with these keys. If DynamoDB throttles, it answers only for some keys. Then
// get asks again for the others.
func (d *dynamo) get(ctx context.Context, keys []string) (items []map[string]types.AttributeValue, err error) {
	wanted := types.KeysAndAttributes{ConsistentRead: aws.Bool(true)}
	for _, key := range keys {
		wanted.Keys = append(wanted.Keys, map[string]types.AttributeValue{d.key: &types.AttributeValueMemberS{Value: key}})
	}
	pauses := backoff.Backoff{Most: time.Second}
	for {
		out, err := d.client.BatchGetItem(ctx, &dynamodb.BatchGetItemInput{RequestItems: map[string]types.KeysAndAttributes{d.table: wanted}})
		if err != nil {
			return nil, err
		}
		items = append(items, out.Responses[d.table]...)
		if wanted.Keys = out.UnprocessedKeys[d.table].Keys; len(wanted.Keys) == 0 {
			return items, nil
		}
		if !pauses.Sleep(ctx) {
			return nil, fmt.Errorf("the table's reads are throttled: %w", ctx.Err())
		}
	}
}
