package e2eetest

import (
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
)

// record is one of the MLS module's records.
type record struct {
	Scope id
	Key   string
	Value []byte
}

// records reads the key store of a stopped device, as a thief would.
func (v *device) records() (records []record) {
	if v.platform == nodeJS {
		out, err := server.Output(exec.Command("node", "js/records.mjs", filepath.Join(programs, "sdk"), v.dir))
		must(v.t, err)
		must(v.t, json.Unmarshal([]byte(out), &records))
		return records
	}
	db, err := bolt.Open(filepath.Join(v.dir, "keys"), 0o600, nil)
	must(v.t, err)
	err = db.View(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("e2ee-1")).ForEach(func(key, value []byte) error {
			if key[0] == 'k' {
				records = append(records, record{id(key[1:17]), string(key[17:]), slices.Clone(value)})
			}
			return nil
		})
	})
	must(v.t, errors.Join(err, db.Close()))
	return records
}

// claim gives a Go device that has not been opened the ID of another.
func (v *device) claim(other id) {
	store, err := client.OpenFileStore(filepath.Join(v.dir, "store"))
	must(v.t, err)
	err = store.Apply(&client.Changes{Meta: &client.Meta{Device: parley.DeviceID(other)}})
	must(v.t, errors.Join(err, store.Close()))
}
