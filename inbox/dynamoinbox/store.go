// Package dynamoinbox is the inbox for consumers that write their effects to DynamoDB. One
// TransactWriteItems call writes both the effect and the record that the message was
// handled. So either both happen or neither.
//
// Create a [Store] with [New], and pass it to [inbox.New]. [Store.CreateTable] creates the table for
// the records. Consumers that write to a SQL database use their store's inbox instead.
//
//	store, err := dynamoinbox.New(dynamoinbox.Config{Client: dynamodb.NewFromConfig(cfg)})
//	…
//	billing := inbox.New(store, "billing", inbox.Options{})
//	err = billing.Consume(ctx, consumer, func(_ context.Context, tx *dynamoinbox.Tx, m outbox.Message) error {
//		tx.Add(types.TransactWriteItem{Put: invoiceFor(m)})
//		return nil
//	})
package dynamoinbox

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go"
	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

var _ inbox.Store[*Tx] = (*Store)(nil)

// MaxItems is the maximum number of items that one transaction may write, records included.
// It is the limit of TransactWriteItems, see
// https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_TransactWriteItems.html.
// DynamoDB also refuses transactions of more than 4 MB.
const MaxItems = 100

// Defaults of Config.
const (
	DefaultTable        = "postrider_inbox"
	DefaultKeyAttribute = "id"
	defaultTTLAttribute = "expires"
)

// If DynamoDB throttles a transaction, or another transaction uses the same item, InTx
// waits and tries again. The first wait is a random time up to busyPause. This limit
// doubles after each try, up to maxBusyPause. After busyPatience InTx returns an error that
// says that DynamoDB is unavailable.
const (
	busyPause    = 10 * time.Millisecond
	maxBusyPause = 500 * time.Millisecond
	busyPatience = 10 * time.Second
)

// Config says where the records are stored.
type Config struct {
	// Client is the DynamoDB client. Required.
	Client *dynamodb.Client
	// Table is the name of the table with the records. It must be in the same account and
	// region as the tables of the effects. The default is DefaultTable.
	Table string
	// KeyAttribute is the name of the table's partition key, which is a string. The table
	// has no sort key. The default is DefaultKeyAttribute.
	KeyAttribute string
	// Keep is the minimum time for which records are kept. After that, DynamoDB may delete them
	// (time to live). Keep must be longer than the time during which a duplicate can arrive: add
	// the retention times of the queue and of its dead-letter queue. The shortest value is an hour.
	// The default is 0: records are kept forever.
	Keep time.Duration
	// TTLAttribute is the name of the attribute with the time at which a record expires, in
	// seconds since 1970. It is written only if Keep is set. The default is
	// "expires".
	TTLAttribute string
}

// Store is an inbox in a DynamoDB table. It is safe for concurrent use.
type Store struct {
	config Config
}

// New returns a Store. The error contains all problems of the config. New does not call
// DynamoDB; to create the table, call CreateTable.
func New(c Config) (*Store, error) {
	var errs []error
	if c.Client == nil {
		errs = append(errs, errors.New("dynamoinbox: Config.Client is nil"))
	}
	if c.Keep != 0 {
		errs = append(errs, contract.CheckInboxRetention("dynamoinbox: Config.Keep", c.Keep))
	}
	if c.Table == "" {
		c.Table = DefaultTable
	}
	if c.KeyAttribute == "" {
		c.KeyAttribute = DefaultKeyAttribute
	}
	if c.TTLAttribute == "" {
		c.TTLAttribute = defaultTTLAttribute
	}
	if c.TTLAttribute == c.KeyAttribute {
		errs = append(errs, fmt.Errorf("dynamoinbox: the key and the time to live must not use the same attribute %q", c.KeyAttribute))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return &Store{config: c}, nil
}

// Tx collects the writes of one transaction. Use it only inside the function that InTx passed
// it to, and only from one goroutine.
type Tx struct {
	items    []types.TransactWriteItem
	records  map[string]bool // keys of the records in items
	isRecord []bool          // for each item: whether it is a record
}

// Add adds writes of an effect to the transaction. A transaction may write each item of a
// table only once. DynamoDB checks this.
func (tx *Tx) Add(items ...types.TransactWriteItem) {
	for _, item := range items {
		tx.add(item, false)
	}
}

// Put adds a put to the transaction.
func (tx *Tx) Put(put types.Put) { tx.Add(types.TransactWriteItem{Put: &put}) }

func (tx *Tx) add(item types.TransactWriteItem, recorded bool) {
	tx.items = append(tx.items, item)
	tx.isRecord = append(tx.isRecord, recorded)
}

// InTx runs fn and then writes what fn added to the Tx. Either everything is written or
// nothing. If fn returns an error, nothing is written.
//
// fn may run more than once. DynamoDB checks conditions only when it writes the
// transaction. If another consumer recorded the same message in the meantime, nothing is
// written. InTx then runs fn again with a new Tx, and fn sees that record. So fn must have
// no effects except those that it adds to the Tx.
//
// If DynamoDB throttles, or another transaction uses the same items, InTx tries again for
// 10 s. After that the error has the class outbox.ClassUnavailable.
//
// If a condition of your own items fails, InTx returns an error. errors.As finds DynamoDB's
// *types.TransactionCanceledException in it, whose reasons are in the order of the items.
func (s *Store) InTx(ctx context.Context, fn func(*Tx) error) error {
	begun := time.Now()
	for pause := busyPause; ; {
		tx := &Tx{records: make(map[string]bool)}
		if err := fn(tx); err != nil {
			return err
		}
		err := s.write(ctx, tx)
		switch judge(err, tx) {
		case done:
			return nil
		case handledBefore:
			// Run fn again at once: the record exists now.
		case busy:
			err = fmt.Errorf("dynamoinbox: write %d items: %w", len(tx.items), err)
			if time.Since(begun) > busyPatience {
				return outbox.Unavailable(err)
			}
			if ended := wait(ctx, rand.N(pause)); ended != nil {
				return outbox.Unavailable(fmt.Errorf("%w: %w", ended, err))
			}
			pause = min(2*pause, maxBusyPause)
		case broken:
			return fmt.Errorf("dynamoinbox: write %d items: %w", len(tx.items), err)
		}
	}
}

func (s *Store) write(ctx context.Context, tx *Tx) error {
	if len(tx.items) == 0 {
		return nil
	}
	if len(tx.items) > MaxItems {
		return fmt.Errorf("a transaction may write at most %d items, records included", MaxItems)
	}
	_, err := s.config.Client.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{TransactItems: tx.items})
	return err
}

// Record looks for the record that consumer handled the message, with a consistent read. If
// there is none, it adds the record to the transaction and returns true. A second call for
// the same message in one transaction returns false.
func (s *Store) Record(ctx context.Context, tx *Tx, consumer string, id uuid.UUID) (first bool, err error) {
	if consumer == "" {
		return false, errors.New("dynamoinbox: the consumer has no name")
	}
	key := stored.DynamoInboxKey(id, consumer)
	if tx.records[key] {
		return false, nil
	}
	found, err := s.config.Client.GetItem(ctx, &dynamodb.GetItemInput{
		TableName:                &s.config.Table,
		Key:                      map[string]types.AttributeValue{s.config.KeyAttribute: text(key)},
		ConsistentRead:           aws.Bool(true),
		ProjectionExpression:     aws.String("#key"),
		ExpressionAttributeNames: map[string]string{"#key": s.config.KeyAttribute},
	})
	if err != nil {
		err = fmt.Errorf("dynamoinbox: read the record of message %s for consumer %q: %w", id, consumer, err)
		if isPassing(err) {
			err = outbox.Unavailable(err)
		}
		return false, err
	}
	if found.Item != nil {
		return false, nil
	}
	record := map[string]types.AttributeValue{s.config.KeyAttribute: text(key)}
	if s.config.Keep > 0 {
		// Rounded up, so the record is never kept for less than Keep.
		end := time.Now().Add(s.config.Keep).Unix() + 1
		record[s.config.TTLAttribute] = &types.AttributeValueMemberN{Value: strconv.FormatInt(end, 10)}
	}
	tx.records[key] = true
	tx.add(types.TransactWriteItem{Put: &types.Put{
		TableName:                &s.config.Table,
		Item:                     record,
		ConditionExpression:      aws.String("attribute_not_exists(#key)"),
		ExpressionAttributeNames: map[string]string{"#key": s.config.KeyAttribute},
	}}, true)
	return true, nil
}

func text(s string) types.AttributeValue { return &types.AttributeValueMemberS{Value: s} }

// verdict says what DynamoDB's answer means for the transaction.
type verdict int

const (
	done          verdict = iota // everything is written
	handledBefore                // another consumer has recorded one of the messages in the meantime
	busy                         // another transaction uses the same items, or DynamoDB throttles
	broken                       // an error to return to the caller
)

// Codes of cancellation reasons. Source:
// https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_TransactWriteItems.html
const (
	codeConditionFailed = "ConditionalCheckFailed"
	codeNone            = "None"
)

// passing lists codes of temporary errors. They say nothing about the items: the same
// request succeeds a little later. Some are reasons of a cancelled transaction. The others
// are errors of a whole request, which the SDK has already repeated. Source:
// https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/Programming.Errors.html
var passing = []string{
	"TransactionConflict", "ProvisionedThroughputExceeded", "ThrottlingError",
	"TransactionConflictException", "TransactionInProgressException", "ProvisionedThroughputExceededException",
	"ThrottlingException", "RequestLimitExceeded", "InternalServerError", "ServiceUnavailable",
}

// isPassing reports whether DynamoDB refused a whole request with a code in passing.
func isPassing(err error) bool {
	refusal, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(passing, refusal.ErrorCode())
}

// judge classifies the error of a transaction. A record that exists counts more than every
// other reason, because it means that the effect has happened. Otherwise a failure of the
// caller's own items is an error for the caller.
func judge(err error, tx *Tx) verdict {
	if err == nil {
		return done
	}
	cancelled, ok := errors.AsType[*types.TransactionCanceledException](err)
	if isPassing(err) {
		return busy
	}
	if !ok || len(cancelled.CancellationReasons) != len(tx.items) {
		return broken
	}
	result := broken
	ownFailure := false
	for i, reason := range cancelled.CancellationReasons {
		switch code := aws.ToString(reason.Code); {
		case code == codeConditionFailed && tx.isRecord[i]:
			return handledBefore
		case slices.Contains(passing, code):
			result = busy
		case code != codeNone && code != "":
			ownFailure = true
		}
	}
	if ownFailure {
		return broken
	}
	return result
}

// wait waits for d. It returns an error if the context ends first.
func wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
