// Follows the advice for franz-go, and commits no order before its invoice is acknowledged.
package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"

	"examples/shop"
)

func main() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(shop.Brokers...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		// Advice: use kgo.AutoCommitMarks().
		kgo.AutoCommitMarks(),
	)
	shop.Check(err)

	ctx := context.Background()
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		orders := fetches.Records()
		var invoices []*kgo.Record
		for _, order := range orders {
			invoices = append(invoices, &kgo.Record{Topic: "invoices", Key: order.Key, Value: shop.InvoiceFor(order.Value)})
		}
		// Advice: After each poll, call ProduceSync, exit if FirstErr() is not nil,
		shop.Check(client.ProduceSync(ctx, invoices...).FirstErr())
		// Advice: and only then MarkCommitRecords
		client.MarkCommitRecords(orders...)
	}
}
