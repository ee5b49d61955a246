// Goactor is the Go SDK's actor: it speaks the protocol of clients/conformance/README.md, as far as the
// scenarios and the encryption tests use it. It exits with status 1 if a closed client has left a goroutine.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/internal/test/leak"
)

// request is a line of the input.
type request struct {
	ID     int
	Client string
	Method string
	Args   []json.RawMessage
	Token  *string // the answer to needToken
}

// object is a JSON object of the output.
type object = map[string]any

var output sync.Mutex

func emit(line object) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func main() {
	devices := make(map[string]*device)
	for input := json.NewDecoder(os.Stdin); ; {
		var q request
		if err := input.Decode(&q); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		if q.Method == "open" {
			devices[q.Client] = newDevice(q.Client)
		}
		d := devices[q.Client]
		switch {
		case q.Token != nil:
			if d != nil {
				d.takeToken(*q.Token)
			}
		case q.Method == "memory":
			reply(q, object{}, nil)
		case d == nil:
			reply(q, nil, fmt.Errorf("%s: no client is open as %q", q.Method, q.Client))
		default:
			go func() {
				result, err := d.run(q)
				reply(q, result, err)
			}()
		}
		if q.Method == "close" {
			delete(devices, q.Client)
		}
	}
	if len(devices) == 0 {
		os.Exit(leak.Check(0))
	}
}

func reply(q request, result any, err error) {
	if err != nil {
		emit(object{"id": q.ID, "error": failure(err)})
		return
	}
	emit(object{"id": q.ID, "result": result})
}

// reasons has the TypeScript SDK's names for the refusals that the tests expect.
var reasons = map[error]string{
	e2ee.ErrCodeUsed:         "used_code",
	e2ee.ErrNotLinked:        "not_linked",
	e2ee.ErrNoBackup:         "no_backup",
	e2ee.ErrBackupMissing:    "backup_missing",
	e2ee.ErrUnfinishedImport: "unfinished_import",
	e2ee.ErrUntrustedLink:    "untrusted_link",
}

// failure returns an error with the code that the TypeScript SDK has for it.
func failure(err error) object {
	code := "untyped"
	if refused, ok := errors.AsType[parley.Code](err); ok {
		code = refused.String()
	}
	switch {
	case errors.Is(err, client.ErrRestored):
		code = "restored"
	case errors.Is(err, client.ErrRevoked):
		code = "revoked"
	}
	result := object{"code": code, "message": err.Error()}
	for cause, reason := range reasons {
		if errors.Is(err, cause) {
			result["reason"] = reason
		}
	}
	return result
}
