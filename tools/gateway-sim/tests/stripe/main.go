// Uses the simulator with Stripe's own library: the simulator must accept its requests, and return what
// Stripe returns. Exits at the first difference.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/stripe/stripe-go/v85"
	"github.com/stripe/stripe-go/v85/webhook"
)

var (
	ctx    = context.Background()
	client *stripe.Client
)

func main() {
	if len(os.Args) != 3 {
		fail("usage: stripe-client URL WEBHOOK_ADDRESS")
	}
	backends := stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL:               stripe.String(os.Args[1]),
		MaxNetworkRetries: stripe.Int64(0),
		EnableTelemetry:   stripe.Bool(false),
	})
	client = stripe.NewClient("sk_test_library", stripe.WithBackends(backends))
	charged := charge()
	refund(charged)
	declined()
	canceled()
	needsAuthentication()
	disputed()
	failedRefund(os.Args[2])
	fmt.Println("Stripe's library", stripe.ClientVersion, "got the expected responses")
}

func create(payment, card string) *stripe.PaymentIntent {
	params := &stripe.PaymentIntentCreateParams{
		Amount:             stripe.Int64(3680),
		Currency:           stripe.String("eur"),
		PaymentMethod:      stripe.String(card),
		PaymentMethodTypes: stripe.StringSlice([]string{"card"}),
	}
	params.AddMetadata("payment_id", payment)
	params.SetIdempotencyKey("create:" + payment)
	first, err := client.V1PaymentIntents.Create(ctx, params)
	must(err)
	again, err := client.V1PaymentIntents.Create(ctx, params)
	must(err)
	equal("the intent of a repeated create", again.ID, first.ID)
	equal("status", first.Status, stripe.PaymentIntentStatusRequiresConfirmation)
	return first
}

func charge() *stripe.PaymentIntent {
	created := create("library-charged", "pm_card_visa")
	params := &stripe.PaymentIntentConfirmParams{}
	params.SetIdempotencyKey("charge:library-charged")
	for range 2 {
		confirmed, err := client.V1PaymentIntents.Confirm(ctx, created.ID, params)
		must(err)
		equal("status", confirmed.Status, stripe.PaymentIntentStatusSucceeded)
		equal("amount received", confirmed.AmountReceived, 3680)
	}
	search := &stripe.PaymentIntentSearchParams{}
	search.Query = "metadata['payment_id']:'library-charged'"
	found := 0
	for intent, err := range client.V1PaymentIntents.Search(ctx, search).All(ctx) {
		must(err)
		equal("intent found", intent.ID, created.ID)
		found++
	}
	equal("intents found", found, 1)
	return created
}

func refund(charged *stripe.PaymentIntent) {
	for part, amount := range []int64{680, 3000} {
		params := &stripe.RefundCreateParams{
			PaymentIntent: stripe.String(charged.ID),
			Amount:        stripe.Int64(amount),
		}
		params.SetIdempotencyKey(fmt.Sprint("refund:", part))
		refund, err := client.V1Refunds.Create(ctx, params)
		must(err)
		equal("status", refund.Status, stripe.RefundStatusSucceeded)
		equal("intent of the refund", refund.PaymentIntent.ID, charged.ID)
	}
	_, err := client.V1Refunds.Create(ctx, &stripe.RefundCreateParams{
		PaymentIntent: stripe.String(charged.ID),
	})
	equal("error of an excess refund", code(err), stripe.ErrorCodeChargeAlreadyRefunded)

	list := &stripe.RefundListParams{PaymentIntent: stripe.String(charged.ID)}
	list.Limit = stripe.Int64(1) // two pages
	var refunded int64
	for refund, err := range client.V1Refunds.List(ctx, list).All(ctx) {
		must(err)
		refunded += refund.Amount
	}
	equal("amount refunded", refunded, 3680)
}

func declined() {
	created := create("library-declined", "pm_card_chargeDeclinedInsufficientFunds")
	_, err := client.V1PaymentIntents.Confirm(ctx, created.ID, nil)
	equal("error of a declined card", code(err), stripe.ErrorCodeCardDeclined)
	intent, err := client.V1PaymentIntents.Retrieve(ctx, created.ID, nil)
	must(err)
	equal("status", intent.Status, stripe.PaymentIntentStatusRequiresPaymentMethod)
	equal("decline code", intent.LastPaymentError.DeclineCode, stripe.DeclineCodeInsufficientFunds)
}

func canceled() {
	created := create("library-canceled", "pm_card_visa")
	canceled, err := client.V1PaymentIntents.Cancel(ctx, created.ID, nil)
	must(err)
	equal("status", canceled.Status, stripe.PaymentIntentStatusCanceled)
	_, err = client.V1PaymentIntents.Confirm(ctx, created.ID, nil)
	equal("error of a confirm after the cancel", code(err), stripe.ErrorCodePaymentIntentUnexpectedState)
}

func needsAuthentication() {
	created := create("library-3ds", "pm_card_authenticationRequired")
	params := &stripe.PaymentIntentConfirmParams{ErrorOnRequiresAction: stripe.Bool(true)}
	_, err := client.V1PaymentIntents.Confirm(ctx, created.ID, params)
	equal("error of a card with 3-D Secure", code(err), stripe.ErrorCodeAuthenticationRequired)
}

func disputed() {
	created := create("library-disputed", "pm_card_createDispute")
	confirmed, err := client.V1PaymentIntents.Confirm(ctx, created.ID, nil)
	must(err)
	equal("has a request ID", confirmed.LastResponse.RequestID != "", true)
	var statuses string
	list := &stripe.DisputeListParams{PaymentIntent: stripe.String(created.ID)}
	for dispute, err := range client.V1Disputes.List(ctx, list).All(ctx) {
		must(err)
		statuses += string(dispute.Status)
	}
	equal("disputes", statuses, string(stripe.DisputeStatusNeedsResponse))
	_, err = client.V1Refunds.Create(ctx, &stripe.RefundCreateParams{PaymentIntent: list.PaymentIntent})
	equal("error of a disputed refund", code(err), stripe.ErrorCodeChargeDisputed)
}

// Its event comes as a webhook with a valid signature, and is in the list.
func failedRefund(address string) {
	failures := make(chan string, 1)
	receive := func(_ http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		must(err)
		event, err := webhook.ConstructEvent(body, request.Header.Get("Stripe-Signature"), "whsec_library")
		must(err)
		if event.Type == stripe.EventTypeRefundFailed {
			failures <- event.ID
		}
	}
	go func() { must(http.ListenAndServe(address, http.HandlerFunc(receive))) }()
	time.AfterFunc(time.Minute, func() { fail("no webhook of the failed refund") })

	created := create("library-refund-fails", "pm_card_refundFail")
	_, err := client.V1PaymentIntents.Confirm(ctx, created.ID, nil)
	must(err)
	refund, err := client.V1Refunds.Create(ctx, &stripe.RefundCreateParams{PaymentIntent: &created.ID})
	must(err)
	equal("first status", refund.Status, stripe.RefundStatusSucceeded)
	sent, listed := <-failures, ""
	list := &stripe.EventListParams{Types: stripe.StringSlice([]string{"refund.failed"})}
	for event, err := range client.V1Events.List(ctx, list).All(ctx) {
		must(err)
		listed += event.ID
	}
	equal("events of failed refunds", listed, sent)
	refund, err = client.V1Refunds.Retrieve(ctx, refund.ID, nil)
	must(err)
	equal("reason", refund.FailureReason, stripe.RefundFailureReasonExpiredOrCanceledCard)
}

func code(err error) stripe.ErrorCode {
	var stripeError *stripe.Error
	if !errors.As(err, &stripeError) {
		fail(fmt.Sprintf("expected an error of Stripe's API, got %v", err))
	}
	return stripeError.Code
}

func must(err error) {
	if err != nil {
		fail(err.Error())
	}
}

func equal[T comparable](what string, got, want T) {
	if got != want {
		fail(fmt.Sprintf("%s: got %v, want %v", what, got, want))
	}
}

func fail(message string) {
	fmt.Fprintln(os.Stderr, message)
	os.Exit(1)
}
