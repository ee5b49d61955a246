package rules

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"
)

func TestGoldenClosedReports(t *testing.T) {
	const path = "testdata/reports.golden"
	closed := ClosedReports{{From: 1, To: 300}}.with(7, false).with(302, true)
	now := fmt.Appendf(nil, "command close-report %x\nrow reports %x\n", AppendCloseReport(nil, 7, 302, true), closed.encode())
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	read, err := DecodeClosedReports(closed.encode())
	if err != nil || !slices.Equal(read, ClosedReports{{From: 1, To: 6}, {From: 8, To: 300}, {From: 302, To: 302}}) {
		t.Errorf("the row reads as %v, %v", read, err)
	}
	for _, row := range [][]byte{closed.encode()[:10], ClosedReports{{From: 1, To: 2}, {From: 3, To: 4}}.encode(), {rowHidden}} {
		if _, err := DecodeClosedReports(row); err == nil {
			t.Errorf("the invalid row %x was accepted", row)
		}
	}
}

func TestGoldenModeration(t *testing.T) {
	const path = "testdata/moderation.golden"
	terms, target := SuspensionTerms{Until: 1766080000_000000, Reason: "spam"}, &Target{Seq: 9, Author: [16]byte{2}, Kind: 1}
	now := fmt.Appendf(nil, "command suspend %x\nrow user %x\ncommand delete %x\nrow amendments %x\n",
		AppendSuspend(nil, target.Author, true, terms), (&User{Subject: "bob", Suspended: true, Terms: &terms}).AppendTo(nil),
		MarkModerated(AppendDelete(nil, target, 7)), AmendedBlock{{Place: 9, Flags: FlagDeleted, hash: hashModerated}}.encode())
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
}
