package main

import (
	"os"
	"strings"
	"testing"
)

func TestSharedSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"a": "one\n", "copy": "\ufeffone\r\n", "b": "two\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	values := func(line string) map[string]string {
		f := serveCommand().Flags()
		if err := f.Parse(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		return sharedSettings(f, f.Lookup("region").Value.String())()
	}
	for _, c := range []struct{ one, other, want string }{
		{"--data a --listen 1", "--data b --listen 2", ""},
		{"--keys a", "--keys copy", ""},
		{"--keys a", "--keys b", "--keys"},
		{"--blocked-words a", "", "--blocked-words"},
		{"--seal-after 1h", "--seal-after 60m", ""},
		{"--seal-after 1h", "", "--seal-after"},
		{"--link-deny a,b", "--link-deny b,a", ""},
		{"--link-deny a,b", "--link-deny a", "--link-deny"},
		{"--moderators a", "--moderators b", "--moderators"},
		{"--backup-location /a", "--backup-location file:///b", ""},
		{"--backup-location /a", "", "--backup-location"},
		{"--backup-location s3://a/b", "--backup-location s3://a/b/?style=path", ""},
		{"--backup-location s3://a/b --region eu", "--backup-location s3://a/c --region us", "--backup-location"},
		{"--archive s3://a", "--archive /a", "--archive"},
		{"--media-store s3://a --region eu", "--media-store s3://b --region us", ""},
		{"--media-store s3://a --region eu", "--media-store s3://b --region eu", "--media-store in region eu"},
		{"--hook-url https://a --region eu", "--region us", "whether --hook-url is set"},
		{"--kafka-brokers a:1", "--kafka-brokers b:1", ""},
		{"--kafka-brokers a:1", "", "whether --kafka-brokers is set"},
	} {
		got, other := "", values(c.other)
		for name, value := range values(c.one) {
			if theirs, ok := other[name]; ok && theirs != value {
				got += name
			}
		}
		if got != c.want {
			t.Errorf("%q and %q differ in %q, want %q", c.one, c.other, got, c.want)
		}
	}
}
