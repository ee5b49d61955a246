package wire

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
)

// The limits of what one WebSocket message may ask for. Its bytes are limited
// by the Reassembler.
const (
	// RequestsPerFrameMax is how many requests it may hold.
	RequestsPerFrameMax = 1024
	// ListMax is how long a list in one request may be: of marks, users, ranges, messages or files.
	ListMax = 1024
)

// ErrBadMessage reports a payload that is no row of valid messages. The sender
// is broken or hostile: its connection is closed with CloseBadMessage.
var ErrBadMessage = errors.New("wire: bad message")

// AppendRequest appends a request as an item of a WebSocket message.
func AppendRequest(dst []byte, p Subprotocol, r *Request) []byte {
	if p == JSON {
		return appendJSON(dst, r)
	}
	switch { // a request has one body; the generated code looks for each
	case r.Send != nil && r.Acknowledge == nil:
		return appendBody(dst, r.Id, bodyTag(2), r.Send)
	case r.Acknowledge != nil && r.Send == nil:
		return appendBody(dst, r.Id, bodyTag(3), r.Acknowledge)
	}
	return appendItem(dst, r)
}

// RequestDecoder reads the requests of WebSocket messages, one after the other.
// It uses its memory again, so it must not be copied, and one goroutine uses it
// at a time. The zero value is ready.
type RequestDecoder struct {
	out []*Request

	// Memory of what most traffic is made of.
	requests     arena[Request]
	sends        arena[Send]
	acknowledges arena[Acknowledge]
}

// Decode reads all requests of one WebSocket message, and checks their shape:
// in each at most one body is set, a conversation is 16 bytes, a device 16 or none, text is UTF-8,
// lists are within ListMax. What they ask for is for others to judge, also where
// no body is set: so looks what only a newer server knows, and its client gets
// an answer. A message with one bad request, or with none at all, is
// ErrBadMessage as a whole.
//
// The requests and all in them are valid until the next Decode, and only while
// the payload is unchanged: they point into it.
func (d *RequestDecoder) Decode(p Subprotocol, payload []byte) ([]*Request, error) {
	d.release()
	return d.DecodeMore(p, payload)
}

// DecodeMore is Decode that leaves what was decoded before as it is, until the next
// Decode. It returns the requests of this payload alone.
func (d *RequestDecoder) DecodeMore(p Subprotocol, payload []byte) ([]*Request, error) {
	if p == JSON {
		return decodeJSONRequests(payload)
	}
	first := len(d.out)
	for len(payload) > 0 {
		item, rest, err := cutItem(payload)
		if err == nil && len(d.out)-first == RequestsPerFrameMax {
			err = errTooMany
		}
		var r *Request
		if err == nil {
			r, err = d.decode(item)
		}
		if err != nil && errors.Is(err, errNotUTF8) {
			err = fmt.Errorf("%s: %w", invalidText(r.ProtoReflect()), err)
		}
		if err != nil {
			return nil, badMessage(len(d.out)-first, err)
		}
		d.out = append(d.out, r)
		payload = rest
	}
	if len(d.out) == first {
		return nil, badMessage(0, errNone)
	}
	return d.out[first:], nil
}

// decode reads one request, and checks it. Those that are rare get memory of their own.
func (d *RequestDecoder) decode(item []byte) (*Request, error) {
	id, tag, body, ok := cutBody(item)
	switch {
	case ok && tag == bodyTag(2):
		r := d.requests.next()
		r.Id, r.Send = id, d.sends.next()
		err := r.Send.UnmarshalVTUnsafe(body)
		return r, either(err, r.Send.check())
	case ok && tag == bodyTag(3):
		r := d.requests.next()
		r.Id, r.Acknowledge = id, d.acknowledges.next()
		err := r.Acknowledge.UnmarshalVTUnsafe(body)
		return r, either(err, r.Acknowledge.check())
	}
	r := new(Request)
	return r, either(r.UnmarshalVTUnsafe(item), r.Check())
}

// release gives back the memory of the last payload.
func (d *RequestDecoder) release() {
	d.requests.release(nil)
	d.sends.release(emptySend)
	d.acknowledges.release(emptyAcknowledge)
	clear(d.out)
	d.out = d.out[:0]
}

// emptySend keeps the memory of lists.
func emptySend(s *Send) {
	clear(s.Mentions)
	clear(s.Media)
	*s = Send{Mentions: s.Mentions[:0], Media: s.Media[:0]}
}

// emptyAcknowledge keeps the memory of marks, unless they are many.
func emptyAcknowledge(a *Acknowledge) {
	marks := a.Marks
	if len(marks) > marksKept {
		marks = nil
	}
	for _, m := range marks {
		*m = Mark{}
	}
	*a = Acknowledge{Marks: marks[:0]}
}

// marksKept is how many marks of a request are kept for the next.
const marksKept = 64

// requestsFromJSON reads fields that we do not know over, as the binary form
// does, so that a newer client can talk to an older server.
var requestsFromJSON = protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 16}

// decodeJSONRequests makes fresh requests: JSON is for people and quick
// clients, and its decoder copies, which memory used with UnmarshalVTUnsafe
// does not bear.
func decodeJSONRequests(payload []byte) ([]*Request, error) {
	var requests []*Request
	for line := range lines(payload) {
		if len(requests) == RequestsPerFrameMax {
			return nil, badMessage(len(requests), errTooMany)
		}
		r := new(Request)
		err := requestsFromJSON.Unmarshal(line, r)
		if err == nil {
			err = r.Check()
		}
		if err != nil {
			return nil, badMessage(len(requests), explainJSON(line, err))
		}
		requests = append(requests, r)
	}
	if len(requests) == 0 {
		return nil, badMessage(0, errNone)
	}
	return requests, nil
}

var (
	errNone         = errors.New("no message found in the frame")
	errTooMany      = fmt.Errorf("more than %d requests in one frame", RequestsPerFrameMax)
	errBodies       = errors.New("more than one body is set")
	errConversation = errors.New("conversation ID must be 16 bytes")
	errDevice       = errors.New("device ID must be 16 bytes or empty")
	errNotUTF8      = errors.New("text is not valid UTF-8")
	errLongList     = fmt.Errorf("list has more than %d items", ListMax)
)

// badMessage says which message of a payload is bad, counted from 1.
func badMessage(index int, err error) error {
	return fmt.Errorf("%w: message %d: %w", ErrBadMessage, index+1, err)
}

// Check judges the shape of a request: one that is bad makes the whole WebSocket message bad, see Decode.
func (r *Request) Check() error {
	bodies, err := r.checkBodies()
	if bodies > 1 {
		return errBodies
	}
	return err
}

func checkLength(list int) error {
	if list > ListMax {
		return errLongList
	}
	return nil
}

func checkConversation(id []byte) error {
	if len(id) != 16 {
		return errConversation
	}
	return nil
}

func checkDevice(id []byte) error {
	if len(id) != 16 && len(id) != 0 {
		return errDevice
	}
	return nil
}

func checkText(s string) error {
	if !utf8.ValidString(s) {
		return errNotUTF8
	}
	return nil
}

// either is the first error of two.
func either(a, b error) error {
	if a != nil {
		return a
	}
	return b
}
