package main

import (
	"context"
	"os"
	"testing"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/clients/server/admin"
)

// The test ends when the backend has frozen the chat, or fails by its time-out.
func TestReceivedClosesTheChat(t *testing.T) {
	t.Chdir(os.Getenv("SHOP_DIR"))
	t.Setenv("PARLEY_KEY", os.Getenv("SHOP_KEY"))
	if err := os.WriteFile("invoice.pdf", []byte("%PDF-1.4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	go main()

	ann := admin.Must(client.Open(client.Options{
		URL: "ws://" + os.Getenv("SHOP_SERVER") + "/ws",
		Token: func(context.Context) (string, error) {
			return admin.SignToken(admin.Must(os.ReadFile("data/dev.key")), "ann", admin.TokenOptions{})
		},
	}))
	defer ann.Close()
	sent := false
	for range ann.Events(t.Context()) {
		for _, chat := range ann.Conversations() {
			if chat.Controls.Frozen {
				return
			}
			if !sent {
				admin.Must(ann.SendText(chat.ID, "Received"))
				sent = true
			}
		}
	}
	t.Fatal("the client stopped before the chat was frozen")
}
