package replica

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wal"
)

// Status is a member's view of its cluster, at most a fraction of a second old. While the group
// rests, Log is not renewed; see LogStats.
type Status struct {
	Cluster ID             `json:"cluster"`
	Self    ID             `json:"self"`
	Leader  ID             `json:"leader"` // 0 if none is known
	Term    uint64         `json:"term"`
	Commit  uint64         `json:"commit"`
	Range   shard.Range    `json:"range"`
	Members []MemberStatus `json:"members"`
	Invited []string       `json:"invited,omitempty"`

	Resting bool `json:"resting,omitempty"`

	Log wal.Stats `json:"-"`

	published time.Time
}

// MemberStatus is a member with its last report.
type MemberStatus struct {
	Member
	Reachable bool    `json:"reachable"`
	Report    *Report `json:"report,omitempty"` // nil if it was never heard
}

// Status returns the current one, which must not be changed.
func (g *Group) Status() *Status { return g.status.Load() }

// LogStats returns the current statistics of the log.
func (g *Group) LogStats() wal.Stats { return g.storage.log.Stats() }

// CheckLog lets the engine notice that files of the raft log are gone.
func (c consensus) CheckLog() error { return c.storage.log.CheckFiles() }

// HasOtherVoters reports whether the shard could go on without this member.
func (c consensus) HasOtherVoters() bool {
	s := c.Status()
	return s == nil || slices.ContainsFunc(s.Members, func(m MemberStatus) bool { return !m.Learner && m.ID != s.Self })
}

// LeaderAddress returns "" if no leader is known.
func (s *Status) LeaderAddress() string {
	for _, m := range s.Members {
		if m.ID == s.Leader {
			return m.Address
		}
	}
	return ""
}

// Rules returns the newest rules version that every member can apply, or 0 if one was never heard.
func (s *Status) Rules() uint32 {
	rules := uint32(math.MaxUint32)
	for _, m := range s.Members {
		if m.Report == nil {
			return 0
		}
		rules = min(rules, m.Report.Rules)
	}
	return rules
}

func (g *Group) publish() {
	b := g.raft.BasicStatus()
	s := &Status{
		Cluster: g.cluster,
		Self:    g.id,
		Leader:  ID(b.Lead),
		Term:    b.GetTerm(),
		Commit:  b.GetCommit(),
		Invited: g.members.Invited,
		Log:     g.storage.log.Stats(),
	}
	s.Range, s.Resting, s.published = engine.Owned(g.engine), g.Resting(), time.Now()
	for _, m := range g.members.Members {
		if m.ID == g.id {
			s.Members = append(s.Members, MemberStatus{m, true, g.ownReport()})
		} else {
			s.Members = append(s.Members, MemberStatus{m, g.alive(m.ID) != nil, g.peer(m.ID).report})
		}
	}
	if before := g.status.Swap(s); before != nil && s.Leader != before.Leader {
		g.opts.Logger.Info("leader changed", "leader", s.LeaderAddress(), "term", s.Term)
	}
	if g.opts.Changed != nil {
		g.opts.Changed()
	}
}

// raftLogger passes on raft's warnings and errors.
type raftLogger struct{ to *slog.Logger }

func (raftLogger) Debug(...any)          {}
func (raftLogger) Debugf(string, ...any) {}
func (raftLogger) Info(...any)           {}
func (raftLogger) Infof(string, ...any)  {}

func (l raftLogger) Warning(v ...any)                 { l.to.Warn("raft", "detail", fmt.Sprint(v...)) }
func (l raftLogger) Warningf(format string, v ...any) { l.Warning(fmt.Sprintf(format, v...)) }
func (l raftLogger) Error(v ...any)                   { l.to.Error("raft", "detail", fmt.Sprint(v...)) }
func (l raftLogger) Errorf(format string, v ...any)   { l.Error(fmt.Sprintf(format, v...)) }

// Raft calls these when one of its invariants is broken, and does not expect them to return.
func (l raftLogger) Fatal(v ...any)                 { l.Panic(v...) }
func (l raftLogger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }
func (raftLogger) Panic(v ...any)                   { panic("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Panicf(format string, v ...any) { l.Panic(fmt.Sprintf(format, v...)) }
