package node

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/wire"
)

// An upload that announces too much is refused from its headers alone: the body never comes.
func TestOversizedUploadGets413(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, dir, split)
	for name, n := range map[string]server{"one process": start(t, t.TempDir(), nil), "a gateway": startGateway(t, dir, "1", "127.0.0.1:0")} {
		t.Run(name, func(t *testing.T) {
			ann, _ := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
			up := ann.ask(&wire.Request{
				Upload: &wire.Upload{Conversation: ann.direct("bob"), Size: 10, Type: "text/plain", Sha256: make([]byte, 32)},
			})
			if up.Ticket == nil {
				t.Fatalf("upload: %v", up)
			}
			conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL(), "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: parley\r\nContent-Length: 10000000000\r\n\r\n", up.Ticket.Url); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusRequestEntityTooLarge {
				t.Errorf("status is %s, want 413", response.Status)
			}
		})
	}
}
