package events

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/test/strict"
)

var errDown = errors.New("the sink is down")

func TestRetryHasTheSameEventsWithoutDeletedText(t *testing.T) {
	sink, healthy := newSink(), newSink()
	s := openStore(t, vfs.NewMem(), "data", true, Options{},
		Consumer{Name: "a", Sink: sink, Filter: messages}, Consumer{Name: "b", Sink: healthy, Filter: messages})
	ann, c := s.pair(0)
	seq := s.send(ann, c, "secret")
	first := <-sink.batches
	expectSummaries(t, healthy.accept(1), "secret")
	s.send(ann, c, "next")
	expectSummaries(t, healthy.accept(1), "next")
	s.check(s.Delete(t.Context(), ann, c, seq))
	s.ahead.Add(int64(time.Minute))
	sink.answers <- errDown
	again := <-sink.batches
	if expectSummaries(t, again.events, "deleted"); again.id != first.id || again.events[0].ID != first.events[0].ID {
		t.Errorf("the retry of batch %s is %s", first.id, again.id)
	}
	stats := s.hub.Stats().Consumers[0]
	if stats.Failures != 1 || stats.Lag < time.Minute || stats.Backlog == 0 || stats.Error != errDown.Error() {
		t.Errorf("stats during the outage: %+v", stats)
	}
	sink.answers <- nil
	expectSummaries(t, sink.accept(1), "next")
	s.await(func(c ConsumerStats) bool { return c.Lag == 0 && c.Backlog == 0 && c.Published == 2 && c.Error == "" })
}

func TestConsumerResumesAtItsStoredPosition(t *testing.T) {
	fs, sink := vfs.NewCrashableMem(), newSink()
	consumer := Consumer{Name: "a", Sink: sink, Filter: messages, Redo: time.Hour}
	s := openStore(t, fs, "data", true, Options{}, consumer)
	ann, c := s.pair(0)
	s.send(ann, c, "a")
	sink.accept(1)
	s.await(func(c ConsumerStats) bool { return c.Published == 1 })
	s.keep()
	s.ahead.Add(int64(time.Hour))
	s.send(ann, c, "b")
	first := sink.accept(1)
	s.await(func(c ConsumerStats) bool { return c.Published == 2 })
	s.keep()
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	s.close()

	s = openStore(t, crashed, "data", true, Options{}, consumer)
	again := sink.accept(1)
	if expectSummaries(t, again, "b"); again[0].ID != first[0].ID {
		t.Errorf("event %s came again as %s", first[0].ID, again[0].ID)
	}
	s.close()

	fresh := newSink()
	s = openStore(t, fs, "data", true, Options{}, consumer, Consumer{Name: "new", Sink: fresh})
	s.send(ann, c, "c")
	expectSummaries(t, sink.accept(1), "c")
	expectSummaries(t, fresh.accept(1), "c")
}

func TestBacklogLimitBecomesAGap(t *testing.T) {
	fs, sink := vfs.NewMem(), newSink()
	s := openStore(t, fs, "data", true, Options{Retention: time.Second, BacklogMax: 300}, Consumer{
		Name:     "a",
		Sink:     sink,
		Filter:   messages,
		BatchMax: 1,
	})
	ann, c := s.pair(0)
	flush := func(text string) {
		s.send(ann, c, text)
		s.check(s.Engine().Checkpoint(t.Context()))
		s.ahead.Add(int64(time.Minute))
		s.keep()
	}
	flush("a")
	<-sink.batches
	if files := must(fs.List("data/events")); len(files) != 1 {
		t.Errorf("retention did not wait for the consumer: %v", files)
	}
	for _, text := range []string{"b", "c", "d", "e", "f"} {
		flush(text)
	}
	if stats := s.hub.Stats(); stats.Bytes > 300 || len(must(fs.List("data/events"))) != 4 {
		t.Errorf("the outbox has %d bytes in %v", stats.Bytes, must(fs.List("data/events")))
	}
	sink.answers <- errDown
	expectSummaries(t, sink.accept(5), gapTrimmed, "c", "d", "e", "f")
	s.await(func(c ConsumerStats) bool { return c.Gaps == 1 && c.Backlog == 0 })
	if s.keep(); s.hub.Stats().Bytes != 0 {
		t.Errorf("consumed files outlive their retention: %v", must(fs.List("data/events")))
	}
}

func TestSinkCanSplitAndSuspend(t *testing.T) {
	sink := newSink()
	s := openStore(t, vfs.NewMem(), "data", true, Options{}, Consumer{Name: "a", Sink: sink, Filter: messages})
	ann, c := s.pair(0)
	s.send(ann, c, "a")
	<-sink.batches
	s.send(ann, c, "b")
	sink.answers <- ErrGone
	s.await(func(c ConsumerStats) bool { return c.Suspended })
	if err := s.hub.Replay(t.Context(), "b", Oldest); err == nil || !strings.Contains(err.Error(), `"b"`) {
		t.Errorf("replay of an unknown consumer: %v", err)
	}
	s.check(s.hub.Replay(t.Context(), "a", Oldest))
	expectSummaries(t, (<-sink.batches).events, "a", "b")
	sink.answers <- ErrTooLarge
	half := (<-sink.batches).events
	expectSummaries(t, half, "a")
	sink.answers <- nil
	expectSummaries(t, sink.accept(1), "b")
	s.check(s.hub.Replay(t.Context(), "a", half[0].ID))
	expectSummaries(t, sink.accept(1), "b")
}

func TestDelayHoldsEventsBack(t *testing.T) {
	sink := newSink()
	s := openStore(t, vfs.NewMem(), "data", true, Options{}, Consumer{Name: "a", Sink: sink, Filter: messages, Delay: time.Hour})
	ann, c := s.pair(0)
	s.send(ann, c, "due")
	s.ahead.Add(int64(time.Hour))
	s.send(ann, c, "not yet")
	s.check(s.hub.Replay(t.Context(), "a", "")) // it sleeps by the real clock
	expectSummaries(t, sink.accept(1), "due")
}

func TestUnfinishedWorkIsRedoneAfterClose(t *testing.T) {
	strict.Test(t)
	fs, sink := vfs.NewMem(), newSink()
	consumer := Consumer{Name: "a", Sink: sink, Filter: messages, Redo: time.Hour, Finish: func(context.Context) bool { return false }}
	s := openStore(t, fs, "data", true, Options{}, consumer)
	ann, c := s.pair(0)
	s.send(ann, c, "a")
	sink.accept(1)
	s.await(func(c ConsumerStats) bool { return c.Published == 1 })
	s.close()

	openStore(t, fs, "data", true, Options{}, consumer).send(ann, c, "b")
	expectSummaries(t, sink.accept(1)[:1], "a")
}
