package client

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/parleychat/parley"
)

// CallSummary describes a voice or video call in English, such as "ringing", "missed" or "ended after 2m5s".
// It is empty for any other message. This SDK can neither start nor join calls.
func (m Message) CallSummary() string {
	const answeredAt, endedAt, size = 10, 18, 34 // see wire.Call
	a, _ := m.annotation(parley.AnnotationCall)
	if len(a.Value) < size || m.CardType() != "call" {
		return ""
	}
	if phase, ok := map[byte]string{1: "ringing", 2: "in progress", 3: "missed", 4: "declined"}[a.Value[0]]; ok {
		return phase
	}
	micros := binary.LittleEndian.Uint64(a.Value[endedAt:]) - binary.LittleEndian.Uint64(a.Value[answeredAt:])
	return fmt.Sprint("ended after ", (time.Duration(micros) * time.Microsecond).Round(time.Second))
}
