// Hands its batches to a goroutine that stores them with COPY, while the client commits what it has polled.
package main

import (
	"context"
	"encoding/json"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"examples/shop"
)

func main() {
	options := []kgo.Opt{kgo.SeedBrokers(shop.Brokers...), kgo.ConsumerGroup("stock"), kgo.ConsumeTopics("orders")}
	if shop.Repaired {
		options = append(options, kgo.AutoCommitMarks())
	}
	client, err := kgo.NewClient(options...)
	shop.Check(err)
	ctx := context.Background()
	database, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	shop.Check(err)

	batches := make(chan []*kgo.Record, 1000)
	go func() {
		for {
			batches <- client.PollFetches(ctx).Records()
		}
	}()
	for orders := range batches {
		rows := pgx.CopyFromSlice(len(orders), func(i int) ([]any, error) {
			var order struct{ ID int64 }
			err := json.Unmarshal(orders[i].Value, &order)
			return []any{order.ID}, err
		})
		_, err := database.CopyFrom(ctx, pgx.Identifier{"audit"}, []string{"order_id"}, rows)
		shop.Check(err)
		client.MarkCommitRecords(orders...)
	}
}
