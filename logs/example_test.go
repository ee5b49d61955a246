package logs_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/parleychat/parley/logs"
)

func Example() {
	ctx := context.Background()
	dir, remove := tempDir()
	defer remove()

	store, err := logs.Open(dir, nil)
	if err != nil {
		log.Fatal(err)
	}
	for _, event := range []string{"placed", "paid"} {
		if _, err := store.Append(ctx, "order/1042", []byte(event)); err != nil {
			log.Fatal(err)
		}
	}
	for record, err := range store.Read(ctx, "order/1042", logs.Oldest) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d %s\n", record.Seq, record.Data)
	}
	if err := store.Close(); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 1 placed
	// 2 paid
}

// Two writers have seen the same state of an order. Only the first may act on it.
func ExampleStore_AppendIf() {
	ctx := context.Background()
	store, remove := storeWith("order/1042", "placed", "paid")
	defer remove()

	last, err := store.Last(ctx, "order/1042")
	if err != nil {
		log.Fatal(err)
	}
	for _, event := range []string{"shipped", "cancelled"} {
		switch seq, err := store.AppendIf(ctx, "order/1042", last, []byte(event)); {
		case errors.Is(err, logs.ErrConflict):
			fmt.Println(event, "came too late")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(event, "is record", seq)
		}
	}
	// Output:
	// shipped is record 3
	// cancelled came too late
}

func ExampleStore_AppendBatch() {
	store, remove := storeWith("sensor/attic", "18.0")
	defer remove()

	results, _ := store.AppendBatch(context.Background(), []logs.Entry{
		{Log: "sensor/attic", Data: []byte("18.5")},
		{Log: "sensor/attic", Data: []byte("19.0"), IfLast: new(uint64(1))},
		{Log: "sensor/cellar", Data: []byte("11.0")},
	})
	for _, result := range results {
		fmt.Println(result.Seq, result.Err)
	}
	// Output:
	// 2 <nil>
	// 0 logs: sequence conflict: the last sequence of "sensor/attic" is 2, not 1
	// 1 <nil>
}

func ExampleStore_ReadBackward() {
	store, remove := storeWith("order/1042", "placed", "paid")
	defer remove()

	for record, err := range store.ReadBackward(context.Background(), "order/1042", logs.Newest) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d %s\n", record.Seq, record.Data)
	}
	// Output:
	// 2 paid
	// 1 placed
}

func ExampleStore_Follow() {
	ctx := context.Background()
	store, remove := storeWith("order/1042", "placed", "paid")
	defer remove()

	go func() {
		if _, err := store.Append(ctx, "order/1042", []byte("shipped")); err != nil {
			log.Fatal(err)
		}
	}()
	for record, err := range store.Follow(ctx, "order/1042", 2) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d %s\n", record.Seq, record.Data)
		if string(record.Data) == "shipped" {
			break
		}
	}
	// Output:
	// 2 paid
	// 3 shipped
}

// Keep the last two records of every log.
func ExampleStore_Trim() {
	ctx := context.Background()
	store, remove := storeWith("sensor/attic", "18.0", "18.5", "19.0")
	defer remove()

	for name, err := range store.List(ctx) {
		check(err)
		last, err := store.Last(ctx, name)
		check(err)
		if last > 2 {
			check(store.Trim(ctx, name, last-2))
		}
	}
	for record, err := range store.Read(ctx, "sensor/attic", logs.Oldest) {
		check(err)
		fmt.Printf("%d %s\n", record.Seq, record.Data)
	}
	// Output:
	// 2 18.5
	// 3 19.0
}

func ExampleStore_Backup() {
	ctx := context.Background()
	store, remove := storeWith("order/1042", "placed", "paid")
	defer remove()
	dir, removeDir := tempDir()
	defer removeDir()

	location := filepath.Join(dir, "backups") // or an s3:// URL
	id, err := store.Backup(ctx, location)
	check(err)
	check(logs.Restore(ctx, location, id, filepath.Join(dir, "restored")))

	restored, err := logs.Open(filepath.Join(dir, "restored"), nil)
	check(err)
	fmt.Println(restored.Last(ctx, "order/1042"))
	check(restored.Close())
	// Output: 2 <nil>
}

// storeWith opens a temporary store that has one log.
func storeWith(name string, records ...string) (store *logs.Store, remove func()) {
	dir, removeDir := tempDir()
	store, err := logs.Open(dir, nil)
	check(err)
	for _, record := range records {
		_, err := store.Append(context.Background(), name, []byte(record))
		check(err)
	}
	return store, func() {
		check(store.Close())
		removeDir()
	}
}

func tempDir() (dir string, remove func()) {
	dir, err := os.MkdirTemp("", "logs")
	check(err)
	return dir, func() { check(os.RemoveAll(dir)) }
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
