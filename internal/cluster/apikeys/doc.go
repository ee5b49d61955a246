// Package apikeys manages API keys for tools: in the files of a standalone server, or through the
// leader of a cluster's shard 0.
//
//	client, err := apikeys.Open(ctx, data)
//	key, err := client.Create(ctx, "backend", tenant, auth.Scopes...)
//
// The client generates a key and sends only its hash, so every request may be repeated.
package apikeys
