// Places orders as workflows of DBOS, for `make bench PEER=dbos`: PROGRAM POSTGRES_URL ORDERS CONCURRENCY
//
// The workflow has the business steps of Tercet's saga. It has no broker, no RPC, no outbox and no card processor:
// DBOS, the steps and the customers run in this process. The application's tables are in DBOS's system database and
// share its pool, so a step and its checkpoint are one transaction. That is DBOS's cheapest way to run a step once.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	connections = 20  // the size of the pool that DBOS makes by default
	warmUpMax   = 600 // as in `tercet load`
)

const schema = `
	CREATE TABLE orders (id int PRIMARY KEY, state text NOT NULL);
	CREATE TABLE payments (id int PRIMARY KEY, amount bigint NOT NULL, state text NOT NULL);
	CREATE TABLE ledger (id int, movement text, account text, amount bigint NOT NULL, PRIMARY KEY (id, movement, account));
	CREATE TABLE stock (sku int PRIMARY KEY, on_hand int NOT NULL, reserved int NOT NULL, CHECK (on_hand >= reserved));
	CREATE TABLE journal (id int, sku int, movement text, PRIMARY KEY (id, sku, movement));
	INSERT INTO stock SELECT n, 1000000, 0 FROM generate_series(0, 199) n`

// A step is one statement, whose parameter is the order's number.
type step struct{ name, statement, undo string }

var steps = []step{
	{"place-order", `INSERT INTO orders VALUES ($1, 'PENDING')`, `UPDATE orders SET state = 'CANCELLED' WHERE id = $1`},
	{"reserve-stock", moveStock("reserved = reserved + 1", "RESERVED"), moveStock("reserved = reserved - 1", "RELEASED")},
	{"charge-payment",
		`WITH payment AS (INSERT INTO payments VALUES ($1, 2000, 'CHARGED'))
		 INSERT INTO ledger VALUES ($1, 'CHARGE', 'PROCESSOR', 2000), ($1, 'CHARGE', 'ORDERS', -2000)`,
		`WITH payment AS (UPDATE payments SET state = 'REFUNDED' WHERE id = $1)
		 INSERT INTO ledger VALUES ($1, 'REFUND', 'PROCESSOR', -2000), ($1, 'REFUND', 'ORDERS', 2000)`},
	// The pivot: nothing is undone after it.
	{"commit-stock", moveStock("reserved = reserved - 1, on_hand = on_hand - 1", "COMMITTED"), ""},
	{"confirm-order", `UPDATE orders SET state = 'CONFIRMED' WHERE id = $1`, ""},
}

// An order has two of 200 products, as in `tercet load`. They are locked in the order of their SKUs.
func moveStock(change, movement string) string {
	return `WITH moved AS (
		UPDATE stock SET ` + change + `
		 WHERE sku IN (SELECT sku FROM stock WHERE sku IN ($1 % 200, ($1 + 100) % 200) ORDER BY sku FOR UPDATE)
		RETURNING sku)
		INSERT INTO journal SELECT $1, sku, '` + movement + `' FROM moved`
}

var source *dbos.DataSource

// The workflow. If a step fails, those before it are undone in reverse order.
func placeOrder(ctx dbos.Context, order int) (bool, error) {
	for number, next := range steps {
		err := transact(ctx, next.name, next.statement, order)
		if err == nil {
			continue
		}
		for _, done := range slices.Backward(steps[:number]) {
			if done.undo == "" {
				break
			}
			err = errors.Join(err, transact(ctx, "undo-"+done.name, done.undo, order))
		}
		return false, err
	}
	return true, nil
}

func transact(ctx dbos.Context, name, statement string, order int) error {
	_, err := dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (bool, error) {
		_, err := tx.Exec(ctx, statement, order)
		return err == nil, err
	}, dbos.WithStepName(name))
	return err
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: dbos-peer POSTGRES_URL ORDERS CONCURRENCY")
		os.Exit(2)
	}
	orders, customers := positive(os.Args[2]), positive(os.Args[3])
	pool := createDatabase(os.Args[1])
	ctx := must(dbos.NewContext(context.Background(), dbos.Config{
		AppName:      "orders",
		SystemDBPool: pool,
		Logger:       slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}))
	source = must(dbos.NewDataSource(ctx, pool))
	dbos.RegisterWorkflow(ctx, placeOrder)
	check(dbos.Launch(ctx))

	warmUp := min(orders, warmUpMax)
	serve(ctx, 0, warmUp, customers)
	started := time.Now()
	latencies := serve(ctx, warmUp, orders, customers)
	seconds := time.Since(started).Seconds()

	var confirmed int
	check(pool.QueryRow(ctx, `SELECT count(*) FROM orders WHERE state = 'CONFIRMED'`).Scan(&confirmed))
	if confirmed != warmUp+orders {
		check(fmt.Errorf("%d of %d orders are confirmed", confirmed, warmUp+orders))
	}
	check(dbos.Shutdown(ctx, 5*time.Second))
	slices.Sort(latencies)
	fmt.Println("p50_ms", latencies[(orders-1)/2].Seconds()*1000)
	fmt.Println(float64(orders) / seconds)
}

func createDatabase(url string) *pgxpool.Pool {
	ctx := context.Background()
	server := must(pgxpool.New(ctx, url))
	defer server.Close()
	must(server.Exec(ctx, "CREATE DATABASE dbos_peer"))
	config := must(pgxpool.ParseConfig(url))
	config.ConnConfig.Database, config.MaxConns = "dbos_peer", connections
	pool := must(pgxpool.NewWithConfig(ctx, config))
	must(pool.Exec(ctx, schema))
	return pool
}

// Each customer waits until an order is confirmed, and then places the next one. Returns the latencies.
func serve(ctx dbos.Context, first, orders, customers int) []time.Duration {
	latencies := make([]time.Duration, orders)
	var taken atomic.Int64
	var group sync.WaitGroup
	for range customers {
		group.Go(func() {
			for next := int(taken.Add(1)); next <= orders; next = int(taken.Add(1)) {
				order, started := first+next, time.Now()
				// The workflow's ID is the idempotency key.
				handle := must(dbos.RunWorkflow(ctx, placeOrder, order, dbos.WithWorkflowID(fmt.Sprint("order-", order))))
				must(handle.GetResult())
				latencies[next-1] = time.Since(started)
			}
		})
	}
	group.Wait()
	return latencies
}

func positive(argument string) int {
	number, err := strconv.Atoi(argument)
	if err != nil || number < 1 {
		check(fmt.Errorf("%q is not a positive number", argument))
	}
	return number
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
