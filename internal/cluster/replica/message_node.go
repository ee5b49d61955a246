package replica

import (
	"encoding/binary"
	"encoding/json"

	"github.com/parleychat/parley/internal/shard"
)

// The messages between Nodes. A request and its answers have the asking process's boot ID in From,
// and the request's serial in To.
const (
	kindBeat    = 3 // JSON
	kindRequest = 4 // for each question a shard (2), a member (8) and a term (8)
	kindAnswers = 5 // for each question a byte: 1 for yes

	questionSize = 2 + 8 + 8
)

// ForNode reports whether the message is for Node.Receive, and not for a group.
func (m *Message) ForNode() bool { return m.kind() >= kindBeat }

func (m *Message) kind() byte {
	switch {
	case m.raft != nil:
		return kindRaft
	case m.beat != nil:
		return kindBeat
	case m.request != nil:
		return kindRequest
	case m.answers != nil:
		return kindAnswers
	}
	return kindReport
}

func (m *Message) appendForNode(b []byte) ([]byte, error) {
	if m.beat != nil {
		beat, err := json.Marshal(m.beat)
		return append(b, beat...), err
	}
	for _, q := range m.request {
		b = binary.LittleEndian.AppendUint16(b, uint16(q.shard))
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(q.member)), q.term)
	}
	return append(b, m.answers...), nil
}

func (m *Message) decodeForNode(kind byte, body []byte) bool {
	switch {
	case kind == kindBeat:
		return json.Unmarshal(body, &m.beat) == nil && m.beat != nil && m.beat.Boot != 0
	case kind == kindRequest && len(body)%questionSize == 0 && len(body) <= questionsMax*questionSize:
		m.request = make([]question, len(body)/questionSize)
		for i := range m.request {
			q := body[i*questionSize:]
			m.request[i] = question{
				shard:  shard.ID(binary.LittleEndian.Uint16(q)),
				member: ID(binary.LittleEndian.Uint64(q[2:])),
				term:   binary.LittleEndian.Uint64(q[10:]),
			}
		}
		return len(m.request) > 0
	case kind == kindAnswers:
		m.answers = append(m.answers, body...)
	}
	return m.answers != nil
}
