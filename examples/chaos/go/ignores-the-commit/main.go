// Stores each order in MySQL, and checks each error but that of COMMIT.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"os"

	_ "github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kgo"

	"examples/shop"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(shop.Brokers...), kgo.ConsumerGroup("shipping"), kgo.ConsumeTopics("orders"))
	shop.Check(err)
	database, err := sql.Open("mysql", os.Getenv("MYSQL_DSN"))
	shop.Check(err)
	for {
		for _, record := range client.PollFetches(context.Background()).Records() {
			var order struct{ ID int64 }
			shop.Check(json.Unmarshal(record.Value, &order))
			transaction, err := database.Begin()
			shop.Check(err)
			_, err = transaction.Exec("INSERT IGNORE INTO shipments (order_id) VALUES (?)", order.ID)
			shop.Check(err)
			// Advice: check the result of each request, also of a commit.
			// Advice: If the work on a record fails, try it again until it succeeds, or exit without a commit of its offset
			if err := transaction.Commit(); shop.Repaired {
				shop.Check(err)
			}
		}
	}
}
