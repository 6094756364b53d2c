// Its consumer ends at the first commit that fails, while the process lives on.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os/signal"
	"syscall"

	"github.com/segmentio/kafka-go"

	"examples/shop"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() {
		log.Print(bill(ctx))
		if shop.Repaired {
			log.Fatal("the consumer has ended")
		}
	}()
	<-ctx.Done()
}

func bill(ctx context.Context) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: shop.Brokers, GroupID: "billing", Topic: "orders"})
	defer reader.Close()
	writer := kafka.Writer{Addr: kafka.TCP(shop.Brokers...), Topic: "invoices", RequiredAcks: kafka.RequireAll, BatchSize: 1}
	for {
		order, err := reader.FetchMessage(ctx)
		shop.Check(err)
		if !json.Valid(order.Value) {
			continue // the Reader also returns the markers that end transactions
		}
		shop.Check(writer.WriteMessages(ctx, kafka.Message{Value: shop.InvoiceFor(order.Value)}))
		if err := reader.CommitMessages(ctx, order); err != nil {
			return err
		}
	}
}
