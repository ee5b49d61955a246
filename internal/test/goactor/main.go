// Goactor is the Go SDK's device in the encrypted group of clients/conformance. It implements the
// part of the actor protocol that that test uses, for one client.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"sync"
)

type request struct {
	ID     int
	Client string
	Method string
	Args   []json.RawMessage
	Token  string
}

// object is a JSON object of the output.
type object = map[string]any

// binary is the protocol's form of bytes.
type binary struct {
	Data []byte `json:"$base64"`
}

// args decodes the leading arguments of a request.
func (q request) args(into ...any) error {
	for i := range min(len(into), len(q.Args)) {
		if err := json.Unmarshal(q.Args[i], into[i]); err != nil {
			return err
		}
	}
	return nil
}

var output sync.Mutex

func emit(line object) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func main() {
	d := &device{tokens: make(chan string, 1)}
	for input := json.NewDecoder(os.Stdin); ; {
		var q request
		if err := input.Decode(&q); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			if q.Token != "" {
				d.tokens <- q.Token
			} else if result, err := d.run(context.Background(), q); err != nil {
				emit(object{"id": q.ID, "error": object{"code": "untyped", "message": err.Error()}})
			} else {
				emit(object{"id": q.ID, "result": result})
			}
		}()
	}
}
