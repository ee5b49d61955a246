package chat

import (
	"encoding/binary"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Commands that change nothing, such as messages that are sent again, need the rows of their conversations all the
// same. A start that has replayed many of them takes commands at once, beginning with its own settings.
func TestStartBehindCommandsThatChangeNothing(t *testing.T) {
	const rooms, members = 400, 499
	fs := vfs.NewCrashableMem()
	o := testOptions(Options{})
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.RowMemory = 16, 16<<20, 2<<20
	s, err := Open(fs, "data", o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	owner, users := parley.UserID{1}, make([]parley.UserID, members)
	for i := range users {
		users[i] = parley.UserID{2, byte(i), byte(i >> 8)}
	}
	create, pin := make([]engine.Command, rooms), make([]engine.Command, rooms)
	for i := range rooms {
		c := parley.ConversationID{6: 0x40}
		binary.BigEndian.PutUint32(c[:], uint32(i+1)*0x9e3779b9)
		p := s.Engine().Partition(parley.DefaultTenant, c)
		create[i] = engine.Command{Version: rules.CommandVersion, Partition: p, Kind: rules.KindCreate, Body: rules.AppendCreate(nil, c, owner, parley.Group, "", users)}
		pin[i] = engine.Command{Version: rules.CommandVersion, Partition: p, Kind: rules.KindPrefer, Body: rules.AppendPrefer(nil, c, owner, rules.PreferPin, 0)} // it is not
	}
	if err := errors.Join(s.appendSome(t.Context(), create), s.Engine().Checkpoint(t.Context()), s.appendSome(t.Context(), pin)); err != nil {
		t.Fatal(err)
	}
	o.BodyMax = 50_000
	again, err := Open(fs.CrashClone(vfs.CrashCloneCfg{}), "data", o)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}

// A start with other settings does not fail where the disk is nearly full.
func TestStartOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	for i := range 30 {
		o := testOptions(Options{BodyMax: 1000 + i})
		if i > 0 { // the first start must enable the rules
			o.Engine.ReserveBytes = 1 << 50
		}
		s, err := Open(vfs.Default, dir, o)
		if err != nil {
			t.Fatal(i, err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A retention that was let go of takes no message away, also where the log had no room for that at the start.
func TestRetentionEndsOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 1 << 30
		w := open(t, Options{Retention: time.Hour, Engine: engine.Options{ReserveBytes: reserve}})
		u := w.users(2)
		c := w.direct(u[0], u[1])
		w.say(u[0], c, "stays")
		w.check(w.Survey(t.Context()))
		free := func(bytes uint64) {
			w.fs.(*vfs.MemFS).TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1 << 40})
		}
		start := func(retention time.Duration, bytes uint64) {
			free(bytes)
			w.opts.Retention = retention
			w.restart()
		}
		w.opts.Engine.Now = func() time.Time {
			runtime.Gosched() // to who looks at the disk
			return w.clock.now()
		}
		for start(0, reserve/2); w.obeyed().Retention == 0; start(0, reserve/2) { // nobody had looked at the disk yet
			start(time.Hour, 2*reserve)
		}
		if err := w.Survey(t.Context()); !errors.Is(err, parley.DiskFull) || !errors.Is(err, ErrUnsettled) {
			t.Errorf("a survey on a full disk: %v", err)
		}
		free(2 * reserve)
		time.Sleep(2 * time.Second)
		w.passed(2 * time.Hour)
		if got := w.items(u[1], c); got != "1:stays" {
			t.Errorf("without a retention: %s", got)
		}
	})
}
