package main

import "context"
import "github.com/parleychat/parley/logs"

func main() {
	ctx := context.Background()
	store, _ := logs.Open("data", nil)
	store.Append(ctx, "order/1", []byte("placed"))
	store.Close()
	store, _ = logs.Open("data", nil)
	for r := range store.Read(ctx, "order/1", logs.Oldest) {
		println("read", r.Seq, string(r.Data))
	}
	go store.Append(ctx, "order/1", []byte("paid"))
	for r := range store.Follow(ctx, "order/1", 2) {
		println("followed", r.Seq, string(r.Data), store.Close() == nil)
		break
	}
}
