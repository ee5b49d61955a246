package wire

import (
	"bytes"
	"maps"
	"testing"

	"google.golang.org/protobuf/proto"
)

var signatureKey = bytes.Repeat([]byte("key!"), 8)

func deviceKeys() []*DeviceKey {
	return []*DeviceKey{{User: "ann", Device: device, SignatureKey: signatureKey}}
}

func handshake() *Handshake {
	return &Handshake{
		Type: HandshakeType_HANDSHAKE_COMMIT, Version: 7, Group: []byte("0123456789abcdefa-random-half-01"), Epoch: 3,
		Commit: &Part{Data: []byte{0, 1, 0, 1}}, Welcome: &Part{Data: []byte{0, 1, 0, 3}},
		Tree: &Part{Media: media}, GroupInfo: []byte{0, 1, 0, 4},
	}
}

func handshakeEntry() *Entry {
	h := handshake()
	h.SignatureKey, h.Roster, h.Count, h.Incarnation = signatureKey, bytes.Repeat([]byte{0xd1}, 32), 4, stream
	return &Entry{Number: 9, After: 42, At: at, From: "ann", Handshake: h}
}

// withEncryptionRequests adds the requests about end-to-end encryption.
func withEncryptionRequests(all map[string]*Request) map[string]*Request {
	maps.Copy(all, map[string]*Request{
		"publish_keys": {Id: 60, PublishKeys: &PublishKeys{Serial: 2, OneTime: [][]byte{{0, 1, 0, 5}}, LastResort: []byte{0, 1, 0, 5, 1}}},
		"claim_keys":   {Id: 61, ClaimKeys: &ClaimKeys{Conversation: conversation, Devices: deviceKeys()}},
		"get_group":    {Id: 62, Group: &GetGroup{Conversation: conversation}},
		"commit": {Id: 63, Commit: &Commit{
			Conversation: conversation,
			Handshake:    handshake(),
			Add:          [][]byte{signatureKey},
			Remove:       [][]byte{bytes.Repeat([]byte("old!"), 8)},
			More:         true,
		}},
		"get_group_log":    {Id: 64, GroupLog: &GetGroupLog{Conversation: conversation, From: 9, Welcome: true}},
		"describe_encrypt": {Id: 65, Describe: &Describe{Conversation: conversation, Encrypt: true}},
		"react_data":       {Id: 66, React: &React{Conversation: conversation, Seq: 42, Data: []byte{0, 1, 0, 2}}},
	})
	return withDeviceRequests(all)
}

// withEncryptionMessages adds the server's messages about end-to-end encryption.
func withEncryptionMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	maps.Copy(all, map[string]*ServerMessage{
		"key_status":   {ReplyTo: 60, KeyStatus: &KeyStatus{SignatureKey: signatureKey, Serial: 2, OneTime: 19, Expires: at + 1, Now: at}},
		"key_packages": {ReplyTo: 61, KeyPackages: &KeyPackages{Packages: [][]byte{{0, 1, 0, 5}, {}}}},
		"group": {
			ReplyTo: 62,
			Group:   &Group{Version: 8, Stale: true, Latest: handshakeEntry(), Devices: deviceKeys(), Remove: [][]byte{signatureKey}, Now: at},
		},
		"group_log": {ReplyTo: 64, GroupLog: &GroupLog{
			Entries: []*Entry{handshakeEntry(), {Number: 10, After: 43, At: at, From: "bob", Seq: 42, Data: []byte{0, 1, 0, 2}}},
			Next:    11, More: true, Last: 44, Handshakes: 4,
		}},
		"state_encrypted": {State: &State{Conversation: conversation, Version: 99, EncryptedSince: 5, GroupEntries: 10}},
	})
	return withDeviceMessages(all)
}

// contentSample is the plaintext that clients encrypt, with every field set.
func contentSample() *Content {
	return &Content{
		Type: ContentType_CONTENT_EDIT, Kind: Kind_KIND_IMAGE, Text: "Grüße", Data: []byte{0, 0xff}, Metadata: `{"order":17}`,
		ReplyTo: 40, Forwarded: true, Mentions: []string{"bob"}, Target: []byte("digest-of-a-send"),
		Files: []*FileKey{{Media: media, Key: signatureKey, Sha256: bytes.Repeat([]byte{0x5a}, 32), Type: "image/jpeg"}},
	}
}

func TestGoldenContent(t *testing.T) {
	b, err := contentSample().MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "encrypted/content", Binary, b)
	got := &Content{}
	if err := got.UnmarshalVT(readGolden(t, "encrypted/content", Binary)); err != nil || !proto.Equal(got, contentSample()) {
		t.Errorf("read %v, %v", got, err)
	}
}

func TestEncryptionEnums(t *testing.T) {
	got := map[string]int32{"ENCRYPTED": EventType_value["EVENT_ENCRYPTED"], "RESET": EventType_value["EVENT_ENCRYPTION_RESET"]}
	maps.Copy(got, HandshakeType_value)
	maps.Copy(got, ContentType_value)
	want := map[string]int32{
		"ENCRYPTED": 11, "RESET": 12, "HANDSHAKE_UNSPECIFIED": 0, "HANDSHAKE_CREATE": 1, "HANDSHAKE_COMMIT": 2, "HANDSHAKE_JOIN": 3,
		"CONTENT_MESSAGE": 0, "CONTENT_EDIT": 1, "CONTENT_REACTION": 2, "CONTENT_NOTE": 3,
		"CONTENT_VOTE": 4, "CONTENT_POLL_CLOSE": 5,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
