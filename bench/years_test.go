package bench

import (
	"os"
	"strconv"
	"testing"

	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// TestYears plays three years with an archive on a real S3 server. PARLEY_YEARS is the number of
// messages.
func TestYears(t *testing.T) {
	testenv.Require(t, "versitygw")
	o, bytes := YearsOptions{Messages: 20_000, Conversations: 100, Years: 2, Reads: 300, Seed: 3}, 130.0 // of small files much is not messages
	if text := os.Getenv("PARLEY_YEARS"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		o = YearsOptions{Messages: n, Conversations: n / 500, Years: 3, Reads: 10_000, Seed: 3}
		bytes = 100
	}
	server, err := s3test.Start(t.TempDir()+"/data", s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	if o.Archive, err = object.Open(server.URL("archive")); err != nil {
		t.Fatal(err)
	}
	defer o.Archive.Close()
	r, err := Years(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, wrong := range r.Violations {
		t.Error(wrong)
	}
	away := r.Rows[2].Metrics
	if away["messages"] < float64(o.Messages)/3 || away["ranges_most"] > 2 || away["ranges_most"] == 0 || away["stored_bytes_per_msg"] > bytes {
		t.Errorf("the archive: %v", away)
	}
	t.Logf("%v\n%v", r.Rows, r.Metrics)
}
