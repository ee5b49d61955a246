package media

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/object"
)

func TestAConversionRefusesACorruptAttachment(t *testing.T) {
	h, store := start(t, Options{}), object.NewMemory(time.Now)
	id := h.upload(picture(1000), "image/png")
	file, err := h.fs.OpenReadWrite(h.pathOf(id), vfs.WriteCategoryUnspecified)
	h.check(err)
	_, err = file.WriteAt([]byte("changed"), 500)
	h.check(err)
	h.check(file.Close())
	conversion, err := NewConversion(h.fs, h.dir, store)
	h.check(err)
	if err := conversion.Copy(t.Context(), nil); err == nil || !strings.Contains(err.Error(), id.String()) {
		t.Errorf("the conversion ended with %v", err)
	}
	for info, err := range store.List(t.Context(), "") {
		h.check(err)
		t.Errorf("%s was uploaded", info.Name)
	}
}
