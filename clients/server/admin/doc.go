// Package admin is the server SDK for Go: the admin API, tokens and webhooks. It contains no part of the server.
//
//	parley := admin.New("https://chat.example.com", key)
//	sent, err := parley.PostMessage(ctx, "external:order-123", admin.PostMessageRequest{From: "shop", Notice: true, Text: "Shipped"})
//
// Every failure is an [*Error], also one that the server reports in a successful response. Only idempotent requests are
// repeated. See docs/backend/server-sdks.md.
//
// For coding assistants, docs/start/one-page.md in this module has the API's model and its traps.
package admin
