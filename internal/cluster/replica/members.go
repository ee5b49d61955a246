package replica

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
)

// ID identifies a member or a cluster. It is random, and a wiped node gets a new one.
type ID uint64

// String returns 16 hexadecimal digits.
func (id ID) String() string {
	return hex.EncodeToString(binary.BigEndian.AppendUint64(nil, uint64(id)))
}

// MarshalText implements encoding.TextMarshaler. JSON numbers cannot hold an ID exactly.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*id = ID(n)
	return err
}

// Member is a node of a cluster.
type Member struct {
	ID      ID     `json:"id"`
	Address string `json:"address"`
	Learner bool   `json:"learner,omitempty"` // it does not vote yet
}

// Members is the configuration of a cluster. Each change of it is an entry of the log.
type Members struct {
	Cluster ID       `json:"cluster"`
	Version uint64   `json:"version"` // counts the changes
	Members []Member `json:"members"`
	Invited []string `json:"invited,omitempty"` // addresses at which a new node may join

	// VotersMin is the number of voters that the cluster needs to serve, so that a new one does
	// not acknowledge messages while its founder has the only copy.
	VotersMin int `json:"voters_min"`

	// Placed says that Group.Release has been used, so a removed node is not meant to stop.
	Placed bool `json:"placed,omitempty"`
}

// MembersMax limits the members and invitations of a cluster.
const MembersMax = 9

func (m *Members) encode() []byte {
	b, _ := json.Marshal(m) //nolint:errchkjson // numbers and strings only
	return b
}

func decodeMembers(b []byte) (*Members, error) {
	m := &Members{}
	if err := json.Unmarshal(b, m); err != nil || len(m.Members) == 0 {
		return nil, fmt.Errorf("%w: cannot decode the list of members", ErrDamaged)
	}
	return m, nil
}

// next returns a copy to change.
func (m *Members) next() *Members {
	next := *m
	next.Version, next.Members, next.Invited = m.Version+1, slices.Clone(m.Members), slices.Clone(m.Invited)
	return &next
}

// ErrReleased is the ErrNotMember of a group that has used Release.
var ErrReleased = fmt.Errorf("%w", ErrNotMember)

// notMember returns the error for a node that the list lacks.
func (m *Members) notMember() error {
	if m.Placed {
		return ErrReleased
	}
	return ErrNotMember
}

// Find returns a member, or nil.
func (m *Members) Find(id ID) *Member {
	if i := slices.IndexFunc(m.Members, func(x Member) bool { return x.ID == id }); i >= 0 {
		return &m.Members[i]
	}
	return nil
}

// At returns the member with an address, or nil.
func (m *Members) At(address string) *Member {
	if i := slices.IndexFunc(m.Members, func(x Member) bool { return x.Address == address }); i >= 0 {
		return &m.Members[i]
	}
	return nil
}

func (m *Members) votes(id ID) bool {
	x := m.Find(id)
	return x != nil && !x.Learner
}

func (m *Members) confState() *pb.ConfState {
	s := &pb.ConfState{AutoLeave: new(false)}
	for _, x := range m.Members {
		if x.Learner {
			s.Learners = append(s.Learners, uint64(x.ID))
		} else {
			s.Voters = append(s.Voters, uint64(x.ID))
		}
	}
	return s
}

func (m *Members) voters() int { return len(m.confState().GetVoters()) }

func (m *Members) quorum() int { return m.voters()/2 + 1 }
