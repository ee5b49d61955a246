package unattended

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckLocations(t *testing.T) {
	data, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(data, link))
	for _, test := range []struct{ location, media, want string }{
		{"s3:/b/p", "", "not a URL"},
		{"./s3:/b/p", "", "<nil>"},
		{data, "", "--data"},
		{"file://" + link + "/backups", "", "--data"},
		{filepath.Dir(data), "", "--data"},
		{data + "-backups", "", "<nil>"},
		{"same", "./same/", "--media-store"},
		{"s3://b", "s3://b/m?region=x", "--media-store"},
		{"s3://b/m2", "s3://b/m", "<nil>"},
		{"s3://b?endpoint=a", "s3://b?endpoint=b", "<nil>"},
	} {
		if err := CheckLocations(&Config{Location: test.location}, data, test.media, ""); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
