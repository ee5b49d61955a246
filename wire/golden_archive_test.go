package wire

import (
	"testing"

	"google.golang.org/protobuf/proto"
)

// archiveSample sets every field of an archive's records and of a note. A real record has only one.
func archiveSample() *ArchiveRecord {
	digest, hash, secret := []byte("digest-of-a-send"), []byte("the-hash-of-ann."), []byte("sixteen-bytes...")
	note := &Note{
		Have: []*Span{{From: 1, To: 39}}, Want: []*Span{{From: 40, To: 42}}, Recipient: "age1ann",
		Resend: &Resend{Recipient: "age1bob", Declined: []*Span{{From: 3, To: 4}}, Data: []byte{0, 0xff}, Part: 1, Parts: 2},
	}
	return &ArchiveRecord{
		Header:       &ArchiveHeader{Version: 1, Secret: secret, User: hash, Name: "link/00/index", Number: 7, At: at},
		Accounts:     []byte{1, 2},
		Backup:       &ArchiveBackup{Recipient: "age1ann", Secret: secret},
		Part:         &ArchivePart{Name: "link/00/01", Sha256: signatureKey, Size: 1000, Messages: 10},
		Conversation: &ArchiveConversation{Conversation: conversation, EncryptedSince: 2, Peer: hash, Ledger: []byte{3, 4}},
		Message: &ArchiveMessage{
			Seq: 41, At: at, Sender: hash, Digest: digest, Audience: secret,
			Content:    &Content{Kind: Kind_KIND_TEXT, Text: "Yes", ReplyTo: 40, ReplyDigest: digest, Timer: 3600},
			Amendments: []*ArchiveAmendment{{Sender: hash, Digest: digest, Content: &Content{Type: ContentType_CONTENT_NOTE, Note: note}}},
		},
	}
}

// resentSample sets the fields that version 0.3 does not have.
func resentSample() *ArchiveRecord {
	note := &Note{Unseen: []*Span{{From: 41, To: 42}}, Handovers: []byte{5, 6}, Read: 39}
	return &ArchiveRecord{Message: &ArchiveMessage{Seq: 41, Confirmed: true, Content: &Content{Type: ContentType_CONTENT_NOTE, Note: note}}}
}

// copySample sets the field that version 0.6 does not have.
func copySample() *ArchiveRecord {
	return &ArchiveRecord{Message: &ArchiveMessage{Seq: 41, LateUsers: [][]byte{{1, 2}, {3, 4}}}}
}

func TestGoldenArchive(t *testing.T) {
	for name, sample := range map[string]*ArchiveRecord{
		"encrypted/archive": archiveSample(), "encrypted/resent": resentSample(), "encrypted/copy": copySample(),
	} {
		b, err := sample.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		golden(t, name, Binary, b)
		got := &ArchiveRecord{}
		if err := got.UnmarshalVT(readGolden(t, name, Binary)); err != nil || !proto.Equal(got, sample) {
			t.Errorf("%s: read %v, %v", name, got, err)
		}
	}
}
