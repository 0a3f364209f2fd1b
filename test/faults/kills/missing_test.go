package kills

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
)

// logMissing logs where the messages are that have had no effect. That tells a loss from a
// stall, and the relay from the consumer.
func (p *path) logMissing() {
	ctx := context.WithoutCancel(p.t.Context())
	rows, _ := p.pool.Query(ctx, `
		SELECT id::text, format('shard %s, number %s, key %s: %s after %s attempts %s', shard, seq, key, state, attempts, error)
		FROM postrider.messages AS m
		WHERE state <> 'failed' AND key <> 'poison' AND NOT EXISTS (SELECT FROM effect WHERE effect.id = m.id)
		ORDER BY shard, seq LIMIT 20`)
	missing, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ ID, State string }])
	if err != nil {
		p.t.Logf("look for messages without an effect: %v", err)
	}
	var copies map[string][]string
	if find := brokers[p.broker].copies; find != nil && len(missing) > 0 {
		if copies, err = find(ctx, p.at.From); err != nil {
			p.t.Logf("read what the broker has: %v", err)
		}
	}
	for _, m := range missing {
		p.t.Logf("no effect: %s, %s %s", m.ID, m.State, strings.Join(copies[m.ID], "; "))
	}
}

// copiesInKafka says for each id where its records are, and which of them are committed.
func copiesInKafka(ctx context.Context, from string) (map[string][]string, error) {
	cluster, topic := splitKafka(from)
	copies := map[string][]string{}
	for name, level := range map[string]kgo.IsolationLevel{"stored": kgo.ReadUncommitted(), "committed": kgo.ReadCommitted()} {
		client, err := kafkabroker.OpenClient(cluster, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level))
		if err != nil {
			return nil, err
		}
		reading, cancel := context.WithTimeout(ctx, 10*time.Second)
		for reading.Err() == nil {
			client.PollFetches(reading).EachRecord(func(r *kgo.Record) {
				copies[idOf(r)] = append(copies[idOf(r)], fmt.Sprintf("%s at %d/%d by producer %d.%d", name, r.Partition, r.Offset, r.ProducerID, r.ProducerEpoch))
			})
		}
		cancel()
		client.Close()
	}
	return copies, nil
}
