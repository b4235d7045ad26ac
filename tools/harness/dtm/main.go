// Places orders as sagas of DTM, for `make bench PEER=PROGRAM`: PROGRAM POSTGRES_URL ORDERS CONCURRENCY
//
// DTM's server, three participants and the customers run in this process and talk HTTP. Each has a database on the
// given server, and each step is one statement behind DTM's barrier. There is no broker, no outbox and no card
// processor. While it runs, DTM listens on all interfaces; it has no setting for that.
package main

import (
	"database/sql"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dtm-labs/dtm/client/dtmcli"
	"github.com/dtm-labs/dtm/dtmsvr"
	"github.com/dtm-labs/dtm/dtmsvr/config"
	"github.com/dtm-labs/logger"
	_ "github.com/lib/pq"
)

// The folder of DTM's module, with its schemas. Set when this program is built.
var dtmFolder string

const connections, warmUp = 24, 600

var schemas = map[string]string{
	"order": `CREATE TABLE orders (id int PRIMARY KEY, state text)`,
	"payment": `CREATE TABLE payments (id int PRIMARY KEY, amount bigint);
		CREATE TABLE ledger (id int, account text, amount bigint, PRIMARY KEY (id, account))`,
	"inventory": `CREATE TABLE stock (sku int PRIMARY KEY, on_hand int, reserved int, CHECK (on_hand >= reserved));
		CREATE TABLE journal (id int, sku int, movement text, PRIMARY KEY (id, sku, movement));
		INSERT INTO stock SELECT n, 1000000, 0 FROM generate_series(0, 199) n`,
}

// Two of 200 products, as in `tercet load`.
const basket = `sku IN (SELECT sku FROM stock WHERE sku IN ($1 % 200, ($1 + 100) % 200) ORDER BY sku FOR UPDATE)`

var steps = []struct{ database, statement string }{
	{"order", `INSERT INTO orders VALUES ($1, 'PENDING')`},
	{"inventory", `WITH s AS (UPDATE stock SET reserved = reserved + 1 WHERE ` + basket + ` RETURNING sku)
		INSERT INTO journal SELECT $1, sku, 'RESERVED' FROM s`},
	{"payment", `WITH p AS (INSERT INTO payments VALUES ($1, 2000))
		INSERT INTO ledger VALUES ($1, 'PROCESSOR', 2000), ($1, 'ORDERS', -2000)`},
	{"inventory", `WITH s AS (UPDATE stock SET reserved = reserved - 1, on_hand = on_hand - 1 WHERE ` + basket + ` RETURNING sku)
		INSERT INTO journal SELECT $1, sku, 'COMMITTED' FROM s`},
	{"order", `UPDATE orders SET state = 'CONFIRMED' WHERE id = $1`},
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: dtm-peer POSTGRES_URL ORDERS CONCURRENCY")
		os.Exit(2)
	}
	server, orders, customers := must(url.Parse(os.Args[1])), must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[3]))
	logger.InitLog("error")
	dtmcli.SetCurrentDBType(dtmcli.DBTypePostgres)
	databases := map[string]*sql.DB{}
	for name, schema := range schemas {
		databases[name] = create(*server, "dtm_"+name, schemaOf("dtmcli.barrier")+schema)
	}
	coordinator, participants := startDTM(server), startParticipants(databases)

	place(coordinator, participants, 0, warmUp, customers)
	started := time.Now()
	place(coordinator, participants, warmUp, warmUp+orders, customers)
	seconds := time.Since(started).Seconds()

	var confirmed int
	check(databases["order"].QueryRow(`SELECT count(*) FROM orders WHERE state = 'CONFIRMED'`).Scan(&confirmed))
	if confirmed != warmUp+orders {
		check(fmt.Errorf("%d of %d orders are confirmed", confirmed, warmUp+orders))
	}
	fmt.Println(float64(orders) / seconds)
}

func create(server url.URL, name, schema string) *sql.DB {
	server.RawQuery = "sslmode=disable"
	must(must(sql.Open("postgres", server.String())).Exec("CREATE DATABASE " + name))
	server.Path = name
	database := must(sql.Open("postgres", server.String()))
	database.SetMaxOpenConns(connections)
	database.SetMaxIdleConns(connections)
	must(database.Exec(schema))
	return database
}

func schemaOf(part string) string {
	return string(must(os.ReadFile(filepath.Join(dtmFolder, "sqls", part+".postgres.sql"))))
}

func startDTM(server *url.URL) string {
	create(*server, "dtm", schemaOf("dtmsvr.storage"))
	config.MustLoadConfig("")
	config.Config.HTTPPort, config.Config.GrpcPort, config.Config.RequestTimeout = 0, 0, 30
	store := &config.Config.Store
	store.Driver, store.Host, store.User = "postgres", server.Hostname(), server.User.Username()
	store.Port = must(strconv.ParseInt(server.Port(), 10, 64))
	store.Password = "unused" // the private server trusts the loopback
	store.MaxOpenConns, store.MaxIdleConns = connections, connections
	api := dtmsvr.StartSvr()
	// By default Go keeps few idle connections, and would open one for most calls.
	dtmcli.GetRestyClient().SetTransport(&http.Transport{MaxIdleConnsPerHost: 256})
	return serve(api) + "/api/dtmsvr"
}

func startParticipants(databases map[string]*sql.DB) string {
	routes := http.NewServeMux()
	for number, step := range steps {
		prepared := must(databases[step.database].Prepare(step.statement))
		routes.HandleFunc(fmt.Sprint("/", number), func(_ http.ResponseWriter, request *http.Request) {
			barrier := must(dtmcli.BarrierFromQuery(request.URL.Query()))
			check(barrier.CallWithDB(databases[step.database], func(tx *sql.Tx) error {
				_, err := tx.Stmt(prepared).Exec(barrier.Gid)
				return err
			}))
		})
	}
	return serve(routes)
}

func serve(handler http.Handler) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() { check(http.Serve(listener, handler)) }()
	return "http://" + listener.Addr().String()
}

// Each customer waits until an order is confirmed, and then places the next one.
func place(coordinator, participants string, from, to, customers int) {
	var next atomic.Int64
	var group sync.WaitGroup
	next.Store(int64(from))
	for range customers {
		group.Go(func() {
			for id := next.Add(1); id <= int64(to); id = next.Add(1) {
				saga := dtmcli.NewSaga(coordinator, fmt.Sprint(id))
				for number := range steps {
					saga.Add(fmt.Sprint(participants, "/", number), "", id)
				}
				saga.WaitResult = true
				check(saga.Submit())
			}
		})
	}
	group.Wait()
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
