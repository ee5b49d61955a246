package replica

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/internal/base/clock"
)

// Transport carries messages between members. It may drop, delay, repeat and reorder them.
type Transport interface {
	// Send must not wait. It may keep the message, which nobody changes.
	Send(address string, m *Message)
}

// Message is what members send each other: one of raft's, or a report. Nodes have their own.
type Message struct {
	Cluster, From, To ID
	Address           string // of the sender

	// MayWait marks what no client waits for: a heartbeat, a report, an append without entries, or
	// one to a follower beyond the majority. Such messages can share a write. It is not encoded.
	MayWait bool
	// Notice marks an append without entries, which mostly says what is committed. The next append
	// to the same member makes it redundant. It is not encoded either.
	Notice bool

	raft   *pb.Message
	report *Report
	encode func() ([]byte, error) // returns the report's JSON, which messages share; may be nil

	// Between Nodes.
	beat    *beat
	request []question
	answers []byte
}

// Report is what each member tells the others about itself a few times a second, unless it rests.
type Report struct {
	Term    uint64   `json:"term"`
	Last    entryID  `json:"last"`    // of its log
	Applied uint64   `json:"applied"` // the last entry that it has given to its store
	Cuts    []Digest `json:"cuts"`    // the last few that it has flushed, oldest first
	Members *Members `json:"members"`
	Rules   uint32   `json:"rules"`   // the newest rules version that it can apply
	Release string   `json:"release"` // for operators

	// Only while a member may get no beats.
	clock.Sample
	Clock clock.Status `json:"clock,omitzero"`

	// See fork.go.
	History History `json:"history,omitempty"` // its tip
	Fork    string  `json:"fork,omitempty"`

	Splits []ReportedSplit `json:"splits,omitempty"` // the last few that it has flushed, oldest first

	Shipped uint64 `json:"shipped,omitempty"` // the last entry that it has uploaded to a backup location

	Suspect  bool `json:"suspect,omitempty"`   // its log may have lost entries
	WantsCut bool `json:"wants_cut,omitempty"` // it asks the leader to close the head, so that it can trim its log
	Unfit    bool `json:"unfit,omitempty"`     // its disk is full, its clock is wrong, or it is stopping: it should not lead

	// See progress.go.
	Fault Fault `json:"fault,omitempty"`
	Stuck []ID  `json:"stuck,omitempty"` // from a leader: the voters that it hears, and that do not advance

	// See rest.go.
	Epoch   epoch `json:"epoch,omitzero"`    // of its node
	Calm    ID    `json:"calm,omitempty"`    // its leader, if it is calm
	Resting bool  `json:"resting,omitempty"` // it needs no answer
}

// Digest is the state of a store at a cut; see engine.ReplicaCut.
type Digest struct {
	Index uint64 `json:"index"`
	Sum   ID     `json:"sum"`
}

// An encoded message is a kind (1), From (8), To (8), and raft's Protobuf or a report's JSON.
// The cluster and the address are those of the connection.
const (
	kindRaft   = 1
	kindReport = 2

	messageHeaderSize = 1 + 8 + 8
)

// MessageMax is the size limit of an encoded message.
const MessageMax = 8 << 20

// Size is about the length of the encoding.
func (m *Message) Size() int {
	n := 512 + len(m.request)*questionSize + len(m.answers)
	for _, e := range m.raft.GetEntries() {
		n += 32 + len(e.GetData())
	}
	return n
}

// Append appends the encoding.
func (m *Message) Append(b []byte) ([]byte, error) {
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(append(b, m.kind()), uint64(m.From)), uint64(m.To))
	if m.raft != nil {
		return proto.MarshalOptions{}.MarshalAppend(b, m.raft)
	} else if m.ForNode() {
		return m.appendForNode(b)
	}
	encode := m.encode
	if encode == nil {
		encode = m.report.marshal
	}
	report, err := encode()
	return append(b, report...), err
}

func (r *Report) marshal() ([]byte, error) { return json.Marshal(r) }

var errMessage = errors.New("cannot decode a message from another member")

// Decode reads what Append wrote. It does not keep b.
func Decode(b []byte, cluster ID, address string) (*Message, error) {
	if len(b) < messageHeaderSize {
		return nil, errMessage
	}
	m := &Message{Cluster: cluster, Address: address, From: ID(binary.LittleEndian.Uint64(b[1:])), To: ID(binary.LittleEndian.Uint64(b[9:]))}
	switch body := b[messageHeaderSize:]; b[0] {
	case kindRaft:
		m.raft = (&pb.Message{})
		if proto.Unmarshal(body, m.raft) == nil && m.raft.GetFrom() == uint64(m.From) {
			return m, nil
		}
	case kindReport:
		if json.Unmarshal(body, &m.report) == nil && m.report != nil && m.report.Members != nil {
			return m, nil
		}
	default:
		if m.decodeForNode(b[0], body) {
			return m, nil
		}
	}
	return nil, errMessage
}
