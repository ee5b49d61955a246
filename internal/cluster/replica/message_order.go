package replica

import pb "go.etcd.io/raft/v3/raftpb"

// Ordered reports whether the message appends to the log. Such messages can be large, and
// are rejected if they overtake each other. All others may overtake them at no cost.
func (m *Message) Ordered() bool { return m.raft != nil && m.raft.GetType() == pb.MsgApp }
