// Buys a mug with the client that oapi-codegen has generated.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, client := context.Background(), must(NewClientWithResponses(os.Args[1]))
	request := PlaceOrderRequest{
		CustomerId:    new("go"),
		Currency:      "EUR",
		PaymentMethod: new("pm_card_visa"),
		Lines:         []OrderLine{{Sku: "MUG-STONE", Quantity: "1"}},
		WaitSeconds:   new(int32(8)),
	}
	key := &PlaceOrderParams{IdempotencyKey: "go"}
	order := must(client.PlaceOrderWithResponse(ctx, key, request)).JSON200.Order
	for *order.State == "STATE_PENDING" {
		wait := &GetOrderParams{WaitSeconds: request.WaitSeconds}
		order = must(client.GetOrderWithResponse(ctx, *order.OrderId, wait)).JSON200.Order
	}
	events := must(client.WatchOrderWithResponse(ctx, *order.OrderId)).Body
	refusal := must(client.GetOrderWithResponse(ctx, "none", nil)).JSONDefault
	fmt.Println(*order.State, *order.TotalMinor, strings.Count(string(events), "STATE_CONFIRMED"), refusal.Error.Reason)
}
