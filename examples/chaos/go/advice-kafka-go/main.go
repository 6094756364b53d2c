// Follows the advice for kafka-go, and commits no order before its invoice is acknowledged.
package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/segmentio/kafka-go"

	"examples/shop"
)

func main() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: shop.Brokers, GroupID: "billing", Topic: "orders"})
	// Advice: use a Writer with RequiredAcks: kafka.RequireAll and without Async.
	writer := &kafka.Writer{
		Addr:         kafka.TCP(shop.Brokers...),
		Topic:        "invoices",
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: time.Millisecond, // by default, each write waits 1 s for more messages
	}

	ctx := context.Background()
	for {
		// Advice: For each message in turn, call FetchMessage,
		order, err := reader.FetchMessage(ctx)
		shop.Check(err)
		if !json.Valid(order.Value) {
			continue // the Reader also returns the markers that end transactions
		}
		// Advice: then WriteMessages, exit if it fails,
		shop.Check(writer.WriteMessages(ctx, kafka.Message{Key: order.Key, Value: shop.InvoiceFor(order.Value)}))
		// Advice: and only then CommitMessages
		shop.Check(reader.CommitMessages(ctx, order))
	}
}
