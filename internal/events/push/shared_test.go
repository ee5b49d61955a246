package push

import (
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestDispatchersShareProvidersUntilAKeyChanges(t *testing.T) {
	dir := t.TempDir()
	open := func(shared *Shared) *Dispatcher {
		t.Helper()
		key, err := EnsureVAPIDKey(dir)
		if err != nil {
			t.Fatal(err)
		}
		d, err := Open(Options{Web: WebOptions{Contact: "mailto:a@example.com", KeyFile: key}, Shared: shared}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		return d
	}
	shared := new(Shared)
	first, second := open(shared), open(shared)
	if err := first.Close(); err != nil || open(shared).senders[parley.WebPush] != second.senders[parley.WebPush] {
		t.Errorf("the dispatchers of one node have different clients (%v)", err)
	}
	if err := os.RemoveAll(dir + "/" + VAPIDKeyFile); err != nil {
		t.Fatal(err)
	}
	if string(open(shared).WebKey()) == string(second.WebKey()) {
		t.Error("a new key is not used")
	}
}
