package crashtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const webhookSecret = "whsec_c2VjcmV0IG9mIHRoZSBjcmFzaCB0ZXN0LCAzMiBieXRlcw==" //nolint:gosec // of a test

// TestEventsSurviveKills kills the server, the Kafka broker and a webhook receiver at random,
// PARLEY_EVENT_KILLS times in all, while users talk. Both sinks must then have an event for
// everything that the data directory holds, and for nothing else.
func TestEventsSurviveKills(t *testing.T) {
	testenv.Require(t, "bin/kafka", "java", "kcat")
	testenv.LongOnly(t)
	kills := setting(t, "PARLEY_EVENT_KILLS", testenv.Depth(6, 6, 100))
	r := startEventRig(t)
	for r.kills["server"]+r.kills["broker"]+r.kills["receiver"] < kills {
		s := r.serve(t)
		if err := r.crowd.run(s, nil, func() error { return r.breakSinks(kills) }); err != nil {
			t.Fatal(err)
		}
		r.kills["server"]++
	}
	if err := r.drain(r.serve(t)); err != nil {
		t.Fatal(err)
	}
	judged, err := r.crowd.judge()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("kills %v; %d messages acknowledged, %d repeats, %d rejected",
		r.kills, r.crowd.figures().acknowledged, r.crowd.figures().repeated, r.crowd.figures().refused)
	for name, read := range map[string]func() ([]event, error){"webhook": r.receiver.events, "Kafka": r.kafkaEvents} {
		events, err := read()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		distinct, err := judgeEvents(r.crowd, judged, events)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		t.Logf("%s: %d events and %d duplicates", name, distinct, len(events)-distinct)
	}
}

// eventRig is the processes of the test, except the server.
type eventRig struct {
	crowd    *crowd
	broker   *kafkatest.Broker
	receiver *receiver
	flags    []string
	kills    map[string]int
}

func startEventRig(t *testing.T) *eventRig {
	dir := t.TempDir()
	c, err := newCrowd(filepath.Join(dir, "data"), 6, 1, testenv.FirstSeed(t), wire.Binary)
	port, portErr := child.FreePort()
	secret := filepath.Join(dir, "secret")
	if err := errors.Join(err, portErr, os.WriteFile(secret, []byte(webhookSecret), 0o600)); err != nil {
		t.Fatal(err)
	}
	r := &eventRig{crowd: c, receiver: &receiver{dir: dir, port: strconv.Itoa(port)}, kills: make(map[string]int)}
	r.broker, err = kafkatest.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(r.broker.Close(), r.receiver.kill()); err != nil {
			t.Error(err)
		}
	})
	if err := r.receiver.start(); err != nil {
		t.Fatal(err)
	}
	r.flags = []string{
		"--kafka-brokers", r.broker.Address(), "--kafka-topic", "events", "--events-retention", "1s",
		"--webhook-url", "http://127.0.0.1:" + r.receiver.port, "--webhook-secret-file", secret,
	}
	return r
}

// serve starts the server. Users accept a new incarnation, because a kill can tear a write.
func (r *eventRig) serve(t *testing.T) *server.Process {
	s := mustStart(t, launch{dir: r.crowd.dir, flags: r.flags})
	for _, u := range r.crowd.users {
		if err := u.connect(s.SocketURL(), true); err != nil {
			t.Fatal(err)
		}
	}
	r.crowd.part()
	return s
}

// breakSinks kills sinks at random, and returns when it is the server's turn. A short run
// spares the broker, which takes long to start.
func (r *eventRig) breakSinks(kills int) error {
	for {
		time.Sleep(time.Duration(100+r.crowd.rng.IntN(1500)) * time.Millisecond)
		var err error
		victim, done := r.crowd.rng.IntN(3), r.kills["server"]+r.kills["broker"]+r.kills["receiver"]
		if done < 3 { // so that a short run kills each of them
			victim = 2 - done
		}
		switch {
		case done >= kills-1, victim == 0:
			return nil
		case victim == 1:
			r.kills["broker"]++
			err = errors.Join(r.broker.Kill(), r.broker.Restart())
		default:
			r.kills["receiver"]++
			err = errors.Join(r.receiver.kill(), r.receiver.start())
		}
		if err != nil {
			return err
		}
	}
}

// drain stops a server once its consumers have published everything.
func (r *eventRig) drain(s *server.Process) error {
	for _, consumer := range []string{"webhook", "kafka"} {
		for least, end := 1e18, time.Now(); least > 0; time.Sleep(20 * time.Millisecond) {
			backlog, err := s.Metric(`parley_events_consumer_backlog_bytes{consumer="` + consumer + `"}`)
			switch {
			case err != nil:
				return err
			case backlog < least:
				least, end = backlog, time.Now().Add(3*patience)
			case time.Now().After(end):
				return fmt.Errorf("%s is stuck with a backlog of %v bytes:\n%s", consumer, backlog, &s.Log)
			}
		}
	}
	return s.Stop()
}

func (r *eventRig) kafkaEvents() ([]event, error) {
	records, err := r.broker.Read("events")
	events := make([]event, len(records))
	for i := 0; i < len(records) && err == nil; i++ {
		err = json.Unmarshal([]byte(records[i].Value), &events[i])
		if err == nil && records[i].Key != events[i].Subject {
			err = fmt.Errorf("record %s has the key %q", records[i].Value, records[i].Key)
		}
	}
	return events, err
}

// receiver runs testdata/receiver.mjs, each time with a new output file.
type receiver struct {
	dir, port string
	outputs   []string
	cmd       *exec.Cmd
	ended     <-chan struct{}
}

func (r *receiver) start() error {
	out, err := os.CreateTemp(r.dir, "webhook")
	if err != nil {
		return err
	}
	r.outputs, r.cmd = append(r.outputs, out.Name()), exec.Command("node", "testdata/receiver.mjs", r.port, webhookSecret)
	r.cmd.Stdout, r.cmd.Stderr = out, os.Stderr
	r.ended, err = child.Start(r.cmd)
	return errors.Join(err, out.Close())
}

func (r *receiver) kill() error {
	select {
	case <-r.ended:
		return errors.New("the webhook receiver ended by itself; it needs `npm ci` in tools/js")
	default:
	}
	err := r.cmd.Process.Kill()
	<-r.ended
	return err
}

func (r *receiver) events() (all []event, err error) {
	for _, name := range r.outputs {
		output, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(output[:bytes.LastIndexByte(output, '\n')+1]) { // a kill may have cut the last line
			var batch []event
			if err := json.Unmarshal(line, &batch); err != nil {
				return nil, err
			}
			all = append(all, batch...)
		}
	}
	return all, nil
}
