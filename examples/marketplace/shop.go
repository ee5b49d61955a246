// Command marketplace runs an order's chat; see docs/start/marketplace.md.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"

	"github.com/parleychat/parley/clients/server/admin"
)

func main() {
	ctx, parley := context.Background(), admin.New("http://127.0.0.1:8080", os.Getenv("PARLEY_KEY"))
	log.Print(admin.Must(admin.SignToken(admin.Must(os.ReadFile("data/dev.key")), "ann", admin.TokenOptions{})))
	chat := admin.Must(parley.CreateConversationAs(ctx, admin.CreateConversationAsRequest{Kind: "group", Title: "Order 123",
		ExternalID: "order-123", Users: []admin.NewUser{{User: "ann", Name: new("Ann")}, {User: "bob", Name: new("Bob")}}}))
	pdf := admin.Attachment{Name: "invoice.pdf", Type: "application/pdf", Content: admin.Must(os.ReadFile("invoice.pdf"))}
	sent := admin.Must(parley.SendFile(ctx, "external:order-123", pdf, admin.PostMessageRequest{From: "shop", Notice: true,
		Text: "Shop: your invoice", Card: admin.Object{"type": "shop.order", "status": "paid"}}))

	log.Fatal(http.ListenAndServe("127.0.0.1:3000", admin.WebhookHandler(os.Getenv("WEBHOOK_SECRET"), func(e admin.CloudEvent) error {
		if e.Subject != chat.ID || e.Data.Actor.User != "ann" || e.Data.Text != "Received" {
			return nil
		}
		return errors.Join(parley.EditAnyMessage(ctx, chat.ID, sent.Seq, admin.EditAnyMessageRequest{Card: admin.Object{
			"type": "shop.order", "status": "delivered"}}), parley.SetControls(ctx, chat.ID, admin.SetControlsRequest{Frozen: new(true)}))
	})))
}
