// Follows the advice for sarama, and commits no order before its invoice is acknowledged.
package main

import (
	"context"

	"github.com/IBM/sarama"

	"examples/shop"
)

type handler struct{ producer sarama.SyncProducer }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	// Advice: For each message in turn, call SendMessage, exit if it fails,
	for order := range claim.Messages() {
		_, _, err := h.producer.SendMessage(&sarama.ProducerMessage{
			Topic: "invoices",
			Key:   sarama.ByteEncoder(order.Key),
			Value: sarama.ByteEncoder(shop.InvoiceFor(order.Value)),
		})
		shop.Check(err)
		// Advice: and only then MarkMessage
		session.MarkMessage(order, "")
	}
	return nil
}

func main() {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	// Advice: use NewSyncProducer with Producer.RequiredAcks = sarama.WaitForAll.
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true // each SyncProducer needs it
	producer, err := sarama.NewSyncProducer(shop.Brokers, config)
	shop.Check(err)
	group, err := sarama.NewConsumerGroup(shop.Brokers, "billing", config)
	shop.Check(err)
	for {
		shop.Check(group.Consume(context.Background(), []string{"orders"}, handler{producer}))
	}
}
