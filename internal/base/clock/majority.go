package clock

import (
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
)

// voterLife is how long a voter counts after Expect, and its clock after Hear.
const voterLife = 3 * time.Second

// voter is another node that votes in one of this node's shards. Its times are uptimes.
type voter struct {
	expected time.Duration
	heard    time.Duration
	clock    timeline // 0 if it has reported none
	steady   timeline // 0 if it has none yet
}

func (v *voter) current(uptime time.Duration) bool {
	return v.clock != 0 && uptime-v.heard <= voterLife
}

// Sample is what a node reports to the other voters, in microseconds since 1970.
type Sample struct {
	Time   int64 `json:"time,omitempty"`   // its wall clock
	Steady int64 `json:"steady,omitempty"` // 0 until it has heard a majority
}

// Sample reads the node's own clocks.
func (m *Monitor) Sample() Sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	wall, uptime := m.read()
	s := Sample{Time: wall.UnixMicro()}
	if m.steady != 0 {
		s.Steady = m.steady.at(uptime).UnixMicro()
	}
	return s
}

// Expect counts another node as a voter, whether or not it answers. Repeat it several times a second.
func (m *Monitor) Expect(address string) {
	_, uptime := m.opts.Read()
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.voters[address]
	v.expected = uptime
	m.voters[address] = v
}

// Hear notes what a voter has just reported.
func (m *Monitor) Hear(address string, s Sample) {
	_, uptime := m.opts.Read()
	v := voter{expected: uptime, heard: uptime, clock: timelineOf(time.UnixMicro(s.Time), uptime)}
	if s.Steady != 0 {
		v.steady = timelineOf(time.UnixMicro(s.Steady), uptime)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.voters[address] = v
}

// Alone counts this node as the only voter of a shard. Repeat it like Expect.
func (m *Monitor) Alone() { m.Expect("") }

// electorate is the voters that some of this node's shards have in common.
type electorate struct {
	addresses []string
	shards    int
}

// AddShard names the voters of one of this node's shards, with "" for the node itself. Call remove when they change.
func (m *Monitor) AddShard(voters []string) (remove func()) {
	voters = slices.Sorted(slices.Values(voters))
	key := strings.Join(voters, " ")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shards[key] = electorate{voters, m.shards[key].shards + 1}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.shards[key] = electorate{voters, m.shards[key].shards - 1}
		if m.shards[key].shards == 0 {
			delete(m.shards, key)
		}
	}
}

// carriesShards reports whether the clocks from first to last are a majority in each shard that has a majority
// running, and there is such a shard. The others commit nothing, and so delete nothing.
func (m *Monitor) carriesShards(first, last, own timeline, uptime time.Duration) (carries bool) {
	for _, shard := range m.shards {
		running, agreeing := 0, 0
		for _, address := range shard.addresses {
			v := m.voters[address]
			if address == "" {
				v = voter{heard: uptime, clock: own}
			}
			if v.current(uptime) {
				running++
				if first <= v.clock && v.clock <= last {
					agreeing++
				}
			}
		}
		if running > len(shard.addresses)/2 {
			if agreeing <= len(shard.addresses)/2 {
				return false
			}
			carries = true
		}
	}
	return carries
}

// majority returns the median of the largest set of clocks that agree, if that is a majority of all voters, or of
// those of each shard. It also counts all voters, including this node.
func (m *Monitor) majority(own timeline, uptime time.Duration) (median timeline, voters int, ok bool) {
	var room [16]timeline
	clocks, voters := append(room[:0], own), 1
	for address, v := range m.voters {
		switch {
		case uptime-v.expected > voterLife:
			delete(m.voters, address)
		case address == "":
		case v.current(uptime):
			clocks, voters = append(clocks, v.clock), voters+1
		default:
			voters++
		}
	}
	slices.Sort(clocks)
	var best []timeline
	for from, to := 0, 0; to < len(clocks); to++ {
		for clocks[to].since(clocks[from]) > Tolerance {
			from++
		}
		if to-from >= len(best) {
			best = clocks[from : to+1]
		}
	}
	mostAgree := len(m.voters) > 0 && len(best) > voters/2
	ok = mostAgree || (len(best) > 1 && m.carriesShards(best[0], best[len(best)-1], own, uptime))
	return best[(len(best)-1)/2], voters, ok
}

// followVoters corrects the steady time by those of the voters whose clocks agree with the reference.
// If a majority has seen no jump, this node's uptime was wrong, as after a pause of its virtual machine.
// A node that has just started takes over a jump ahead that the others have seen.
func (m *Monitor) followVoters(reference timeline, voters int, uptime time.Duration) {
	accepting, holding, held := 0, 0, reference
	for _, v := range m.voters {
		switch jump := reference.since(v.steady); {
		case !v.current(uptime) || v.steady == 0 || v.clock.since(reference).Abs() > JumpMin:
		case jump.Abs() <= JumpMin:
			accepting++
		case jump > 0:
			holding, held = holding+1, min(held, v.steady)
		}
	}
	switch {
	case accepting > voters/2 && !mutant.On(mutant.ClockPauseIsAJump):
		m.steady = reference
	case m.steady == 0 && holding > accepting && !mutant.On(mutant.ClockRestartAcceptsJump):
		m.steady = held
	}
}
