package rules

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func TestRuns(t *testing.T) {
	const start = 1 << 52 // later than the rig's own commands
	for name, c := range map[string]struct {
		sends int
		third func(d *parley.Draft, c *engine.Command)
		want  []int // the lengths of the runs; 0 is a message that is in none
	}{
		"alike":          {5, func(*parley.Draft, *engine.Command) {}, []int{5}},
		"many":           {runMessagesMax + 2, func(*parley.Draft, *engine.Command) {}, []int{runMessagesMax, 2}},
		"extras":         {5, func(d *parley.Draft, _ *engine.Command) { d.Forwarded = true }, []int{2, 0, 2}},
		"another kind":   {5, func(d *parley.Draft, _ *engine.Command) { d.Kind = parley.KindImage }, []int{2, 1, 2}},
		"another stream": {3, func(d *parley.Draft, _ *engine.Command) { d.Stream, d.Number = 2, 1 }, []int{2, 1}},
		"later":          {5, func(_ *parley.Draft, c *engine.Command) { c.Time++ }, []int{2, 3}},
		"refused":        {5, func(d *parley.Draft, _ *engine.Command) { d.Number = 9 }, []int{2}},
	} {
		t.Run(name, func(t *testing.T) {
			commands := make([]engine.Command, c.sends)
			for i := range commands {
				d := parley.Draft{Conversation: goldenRoom, Stream: 1, Number: parley.Number(i + 1), Kind: parley.KindText}
				d.Body = []byte{byte(i)}
				commands[i] = engine.Command{Kind: KindSend, Version: CommandVersion, Time: start}
				if i == 2 {
					c.third(&d, &commands[i])
				}
				commands[i].Body = AppendSend(nil, bob, &d)
			}
			var lengths []int
			for _, told := range deliverInBatches(t, commands, c.sends, true) {
				lengths = append(lengths, len(RunOf(&told)))
			}
			if !slices.Equal(lengths, c.want) {
				t.Errorf("runs of %v, want %v", lengths, c.want)
			}
			split, alone := deliverInBatches(t, commands, c.sends, false), deliverInBatches(t, commands, 1, false)
			if !reflect.DeepEqual(split, alone) {
				t.Errorf("a Deliverer without runs got\n%+v, want\n%+v", split, alone)
			}
		})
	}
}

// deliverInBatches applies commands to a new group, and returns what is delivered.
func deliverInBatches(t *testing.T, commands []engine.Command, size int, wholeRuns bool) []Told {
	r := newRig(t, parley.Group)
	r.told, r.wholeRuns = nil, wholeRuns
	for batch := range slices.Chunk(commands, size) {
		insist(r, func() error {
			_, err := r.engine.AppendWait(t.Context(), batch...)
			return err
		})
	}
	for i := range r.told {
		told := &r.told[i]
		told.from, told.to = 0, 0
		if stored := r.message(told.Seq); !reflect.DeepEqual(told.Message, stored) {
			t.Errorf("delivered %+v, stored %+v", told.Message, stored)
		}
		for n, body := range RunOf(told) {
			if stored := r.message(told.Seq + parley.Seq(n)).Body; !bytes.Equal(body, stored) {
				t.Errorf("message %d of a run is %x, stored is %x", n, body, stored)
			}
		}
	}
	return r.told
}
