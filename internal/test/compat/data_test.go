package compat

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// expected is what the released server answered just before it was killed.
type expected struct {
	Key   string // an API key with every scope
	Reads []struct {
		User, Path string // see requestAs
		Status     int
		Body       any
	}
	Attachments   []struct{ User, Path, SHA256 string }
	Conversations []struct{ User, Path string } // each with a user who may send
	Events        []map[string]any              // the whole outbox
	Audit         []any                         // the whole audit log, since 0.4.0
	Devices       *devices
	Backups       *backups
	Peers         []string // of a cluster

	// Since 0.5.0.
	Rooms       []room
	OpenCalls   []string // the IDs of their conversations
	BackupKey   string   // the file with the key of the backup location
	PlainBackup string   // the ID of a backup from before that key

	Limits []limits // since 0.6.0

	// Since 0.7.0.
	Records       []records
	Overdue       hold
	AllTenantsKey string
	Upload        *upload // only in data.tar.gz
	Export        export  // only in data.tar.gz

	Logs, BackedUpLogs map[string]logContents             // only in logs.tar.gz
	ACME               struct{ Domain, Directory string } // only in certificates.tar.gz

	release string
}

func TestReleasedData(t *testing.T) {
	t.Parallel()
	for _, release := range Releases() {
		t.Run(release+"/directory", func(t *testing.T) {
			t.Parallel()
			dir, want := unpack(t, release, "data")
			run(t, dir, "verify", "data")
			uncopy(t, filepath.Join(dir, "data"))
			s := serve(t, dir, want.flags()...)
			checkData(t, want, server.Group{s.Process})
			checkUpload(t, want.Upload, s)
			checkDevices(t, dir, want.Devices, s)
			must(t, s.Stop())
			run(t, dir, "verify", "data")
		})
		t.Run(release+"/backup", func(t *testing.T) {
			t.Parallel()
			dir, want := unpack(t, release, "data")
			must(t, os.RemoveAll(filepath.Join(dir, "data")))
			run(t, dir, "backup", "verify", "backup", want.keyFlag())
			if want.BackupKey != "" {
				refused(t, dir, "set --backup-key-file", "backup", "restore", "backup", "data")
				run(t, dir, "backup", "restore", "backup", "earlier", "--backup", want.PlainBackup, want.keyFlag())
				run(t, dir, "verify", "earlier")
			}
			run(t, dir, "backup", "restore", "backup", "data", want.keyFlag())
			s := serve(t, dir, want.flags()...)
			checkData(t, want, server.Group{s.Process})
			must(t, s.Stop())
			run(t, dir, "verify", "data")
		})
	}
}

func TestReleasedCluster(t *testing.T) {
	t.Parallel()
	stop := func(t *testing.T, c cluster) {
		must(t, c.Nodes.Stop())
		for _, n := range c.Nodes {
			run(t, c.Dir, "verify", n.Data)
		}
	}
	for _, release := range Releases()[1:] { // 0.1.0 has no clusters
		t.Run(release+"/directories", func(t *testing.T) {
			t.Parallel()
			dir, want := unpack(t, release, "cluster")
			reserve(t, want.Peers)
			c := newCluster(t, dir, 0, want.Peers, "--shards", "2", "--events")
			for _, n := range c.Nodes {
				uncopyNode(t, n.Data)
			}
			c.start(t, 0, 1, 2)
			must(t, c.AwaitShards(t.Context(), 2))
			if release == Releases()[1] { // one cluster is enough for the metrics of all releases
				gateway := server.Start(t, c.AddGateway())
				checkMetrics(t, "metrics-cluster.txt", c.Nodes...)
				checkMetrics(t, "metrics-cluster-gateway.txt", gateway)
				gateway.Kill()
			}
			checkData(t, want, c.Nodes)
			checkDevices(t, dir, want.Devices, c.api(0))
			stop(t, c)
		})
		t.Run(release+"/backup", func(t *testing.T) {
			t.Parallel()
			dir, want := unpack(t, release, "cluster")
			must(t, os.RemoveAll(filepath.Join(dir, nodeDir(0))))
			run(t, dir, "backup", "verify", "backup", want.keyFlag())
			c := newCluster(t, dir, 1, nil, "--shards", "2", "--events")
			if release == "0.2.0" { // it ships no log
				run(t, dir, "backup", "restore", "backup", nodeDir(0))
				run(t, dir, c.initArgs(0)...)
			} else {
				run(t, dir, c.tool("restore", "backup", "--data", nodeDir(0), "--cluster-listen", c.Peers[0], want.keyFlag())...)
			}
			c.start(t, 0)
			must(t, c.AwaitShards(t.Context(), 2))
			checkData(t, want, c.Nodes)
			stop(t, c)
		})
	}
}

// uncopyNode makes a node take its unpacked directory for the original. Since 0.3.0, the node
// recognises a copy by the creation time that cluster.json records of itself.
func uncopyNode(t *testing.T, data string) {
	path := filepath.Join(data, "cluster.json")
	text, err := os.ReadFile(path)
	must(t, err)
	var marker map[string]json.RawMessage
	must(t, json.Unmarshal(text, &marker))
	delete(marker, "created")
	text, err = json.Marshal(marker)
	must(t, err)
	must(t, os.WriteFile(path, text, 0o600))
}

// reserve waits until no other run of this test uses the fixture's addresses, which are stored in
// its raft logs. The lock is a UDP socket with the first address.
func reserve(t *testing.T, peers []string) {
	testenv.Await(t, func() error {
		lock, err := net.ListenPacket("udp", peers[0])
		if err == nil {
			t.Cleanup(func() { _ = lock.Close() })
		}
		return err
	})
}

// flags suit a standalone fixture, which since 0.4.0 has also been served without --dev.
func (e *expected) flags() []string {
	return []string{fmt.Sprint("--events=", e.Events != nil), "--dev-on-production-data"}
}

func (e *expected) keyFlag() string { return "--backup-key-file=" + e.BackupKey }

// checkData reads everything twice: from the released files, and after a restart
// that has flushed the released log. Then it writes to the conversations, and restores a device.
func checkData(t *testing.T, want *expected, servers server.Group) {
	s := apiOf(servers[0])
	checkReads(t, s, want)
	must(t, servers.Stop())
	must(t, servers.Start())
	must(t, servers.AwaitReady())

	s = apiOf(servers[len(servers)-1])
	checkReads(t, s, want)
	for _, c := range want.Conversations {
		var conversation struct{ Last uint64 }
		var sent struct{ Seq uint64 }
		s.call(t, s.token(t, c.User), "GET", c.Path, "", &conversation)
		s.call(t, s.token(t, c.User), "POST", c.Path+"/messages", `{"text": "after the upgrade"}`, &sent)
		if sent.Seq != conversation.Last+1 {
			t.Errorf("%s: a new message has sequence %d, want %d", c.Path, sent.Seq, conversation.Last+1)
		}
	}
	checkRooms(t, want.Rooms, s)
	checkLimits(t, want, s)
	checkRecords(t, want, s)
	checkAllTenantsKey(t, want, s)
	checkOpenCalls(t, want, s)
	checkEncryptedBackup(t, want.Backups, s)
}

// checkEvents requires the feed to begin with the released events, in the order of each subject.
func checkEvents(t *testing.T, s *api, want *expected) {
	defer strict.Check(t)
	bySubject := make(map[any][]map[string]any)
	for page := (struct {
		Events []map[string]any
		Cursor string
		More   bool
	}{Cursor: "oldest", More: want.Events != nil}); page.More; {
		page.Events, page.More = nil, false
		s.call(t, want.Key, "GET", "/v1/admin/events?limit=1000&cursor="+url.QueryEscape(page.Cursor), "", &page)
		for _, event := range page.Events {
			bySubject[event["subject"]] = append(bySubject[event["subject"]], event)
		}
	}
	for _, event := range want.Events {
		rest := bySubject[event["subject"]]
		if len(rest) == 0 {
			t.Fatalf("the feed lacks %v", event)
		}
		if err := new(spec).sameAnswer("event", event, rest[0]); err != nil {
			t.Fatalf("%v, in %v", err, rest[0])
		}
		bySubject[event["subject"]] = rest[1:]
	}
}

// checkAudit requires exactly the released records. Without --audit, a server neither adds nor expires any.
func checkAudit(t *testing.T, s *api, want *expected, released *spec) {
	var records []any
	for query, more := "", want.Audit != nil; more; {
		var page struct {
			Records []any
			Cursor  string
		}
		s.call(t, want.Key, "GET", "/v1/admin/audit?limit=200"+query, "", &page)
		records = append(records, page.Records...)
		query, more = "&cursor="+url.QueryEscape(page.Cursor), page.Cursor != ""
	}
	must(t, released.sameAnswer("the audit log", want.Audit, records))
}

func checkReads(t *testing.T, s *api, want *expected) {
	defer strict.Check(t)
	checkEvents(t, s, want)
	released := releasedSpec(t, want.release)
	checkAudit(t, s, want, released)
	for _, read := range want.Reads {
		status, response := s.requestAs(t, want, read.User, "GET", read.Path, "")
		if status != read.Status {
			t.Fatalf("GET %s as %q: status %d, want %d: %.200s", read.Path, read.User, status, read.Status, response)
		}
		if status != http.StatusOK {
			continue // the wording of an error may change
		}
		var got any
		must(t, json.Unmarshal(response, &got))
		dropPermissions(got, laterPermissions[want.release])
		if err := released.sameAnswer("body", read.Body, got); err != nil {
			t.Fatalf("GET %s as %q: %v", read.Path, read.User, err)
		}
	}
	for _, a := range want.Attachments {
		content := s.download(t, s.token(t, a.User), a.Path)
		if sum := fmt.Sprintf("%x", sha256.Sum256([]byte(content))); sum != a.SHA256 {
			t.Errorf("attachment %s: SHA-256 %s, want %s", a.Path, sum, a.SHA256)
		}
	}
}

// laterPermissions has, for each release with `may`, the names that were added since. Like a new field, they break no program.
var laterPermissions = map[string][]any{"0.4.0": {"thread", "poll", "call"}}

// dropPermissions removes names from each `may` in a JSON value.
func dropPermissions(value any, names []any) {
	switch value := value.(type) {
	case map[string]any:
		if may, ok := value["may"].([]any); ok {
			value["may"] = slices.DeleteFunc(may, func(name any) bool { return slices.Contains(names, name) })
		}
		for _, member := range value {
			dropPermissions(member, names)
		}
	case []any:
		for _, item := range value {
			dropPermissions(item, names)
		}
	}
}

// sameAnswer returns the first difference between two JSON values. It allows
// fields that the release did not have. A released field that was omitted must
// stay omitted: the text of a deleted message, for example.
func (s *spec) sameAnswer(where string, want, got any) error {
	switch want := want.(type) {
	case map[string]any:
		got, ok := got.(map[string]any)
		if !ok {
			return fmt.Errorf("%s is not an object", where)
		}
		for name, value := range want {
			if name == "copies" && got[name] == nil {
				continue // a report's copies of messages expire after 30 days
			}
			if list, _ := got[name].([]any); len(list) == 0 && awaitsErasure(want, name) {
				continue
			}
			if err := s.sameAnswer(where+"."+name, value, got[name]); err != nil {
				return err
			}
		}
		for name, value := range got {
			if _, ok := want[name]; !ok && s.hasField(want, name) {
				return fmt.Errorf("%s.%s is %v, want it omitted", where, name, value)
			}
		}
	case []any:
		got, _ := got.([]any)
		if len(got) != len(want) {
			return fmt.Errorf("%s has %d elements, want %d", where, len(got), len(want))
		}
		for i := range want {
			if err := s.sameAnswer(fmt.Sprintf("%s[%d]", where, i), want[i], got[i]); err != nil {
				return err
			}
		}
	default:
		if got != want {
			return fmt.Errorf("%s is %#v, want %#v", where, got, want)
		}
	}
	return nil
}

// awaitsErasure reports whether a field lists the messages of an erased user's report, in the report or in its
// event. The list becomes empty whenever the background erasure reaches the report's segment.
func awaitsErasure(object map[string]any, name string) bool {
	actor, _ := object["actor"].(map[string]any)
	inReport := name == "messages" && object["by"] == ""
	inEvent := name == "seqs" && object["report"] != nil && actor["user"] == nil
	return inReport || inEvent
}

// hasField reports whether a schema with all the fields of object also has the
// named one.
func (s *spec) hasField(object map[string]any, name string) bool {
	for _, schema := range s.Components.Schemas {
		fits := schema.Properties[name] != nil
		for field := range object {
			fits = fits && schema.Properties[field] != nil
		}
		if fits {
			return true
		}
	}
	return false
}

// unpack extracts a fixture into a new directory.
func unpack(t *testing.T, release, fixture string) (dir string, want *expected) {
	t.Helper()
	dir = t.TempDir()
	f, err := os.Open(filepath.Join("testdata", release, fixture+".tar.gz"))
	must(t, err)
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	must(t, err)
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		name := filepath.Join(dir, header.Name)
		if header.Typeflag == tar.TypeDir {
			must(t, os.Mkdir(name, 0o700))
			continue
		}
		content, err := io.ReadAll(archive)
		must(t, err)
		must(t, os.WriteFile(name, content, 0o600))
	}
	recorded, err := os.ReadFile(filepath.Join(dir, "expected.json"))
	must(t, err)
	must(t, json.Unmarshal(recorded, &want))
	want.release = release
	return dir, want
}
