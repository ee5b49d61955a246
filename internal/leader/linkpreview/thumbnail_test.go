package linkpreview

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

// noise returns a PNG that compresses badly.
func noise(t *testing.T, width, height int) []byte {
	t.Helper()
	picture := image.NewGray(image.Rect(0, 0, width, height))
	_, _ = rand.NewChaCha8([32]byte{}).Read(picture.Pix)
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// blankWebP returns a lossless WebP in which every prefix code has one symbol, so that its pixels take no bits.
func blankWebP(width, height int) []byte {
	size := (width - 1) | (height-1)<<14
	header := []byte("RIFF\x14\x00\x00\x00WEBPVP8L\x08\x00\x00\x00\x2f")
	return append(header, byte(size), byte(size>>8), byte(size>>16), byte(size>>24), 0x88, 0x88, 0x08)
}

func serveImage(t *testing.T, page string, file []byte) *network {
	t.Helper()
	return newNetwork(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/image" {
			_, _ = w.Write(file)
		} else {
			writePage(w, page+pageWithImage("image"))
		}
	})
}

func TestImagesBecomeSmallJPEGs(t *testing.T) {
	var asJPEG, asGIF bytes.Buffer
	picture := image.NewGray(image.Rect(0, 0, 20, 10))
	if err := errors.Join(jpeg.Encode(&asJPEG, picture, nil), gif.Encode(&asGIF, picture, nil)); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string][]byte{
		"JPEG": append(asJPEG.Bytes(), "trailer"...), "GIF": asGIF.Bytes(), "WebP": blankWebP(20, 10),
		"noise": noise(t, 400, 200), "line": noise(t, 1, 5000),
	} {
		small := serveImage(t, "", file).card(t, siteURL).Image
		size, err := jpeg.DecodeConfig(bytes.NewReader(small))
		if err != nil || len(small) > thumbnailMax || max(size.Width, size.Height) > thumbnailSide || bytes.Contains(small, []byte("trailer")) {
			t.Errorf("%s: got %d bytes of %+v, and %v", name, len(small), size, err)
		}
	}
}

func TestUnusableImagesAreLeftOut(t *testing.T) {
	for name, file := range map[string][]byte{
		"huge": blankWebP(4001, 2000), "SVG": []byte("<svg/>"), "truncated": noise(t, 20, 20)[:100], "empty": nil,
	} {
		var card Card
		allocated := allocatedBy(func() { card = serveImage(t, "", file).card(t, siteURL) })
		if card.Title != "News" || card.Image != nil || allocated > 8<<20 {
			t.Errorf("%s: got %+v for %d bytes of memory", name, card, allocated)
		}
	}
}

func TestDecodingStaysWithinItsShareOfTheMemoryLimit(t *testing.T) {
	budget := decodingBudget(64 << 20)
	asJPEG := func(w io.Writer, m image.Image) error { return jpeg.Encode(w, m, nil) }
	for name, c := range map[string]struct {
		encode  func(io.Writer, image.Image) error
		picture image.Image
		fits    bool
	}{
		"usual PNG":  {png.Encode, image.NewNRGBA(image.Rect(0, 0, 1200, 630)), true},
		"16 bits":    {png.Encode, image.NewNRGBA64(image.Rect(0, 0, 1200, 630)), false},
		"one row":    {png.Encode, image.NewNRGBA(image.Rect(0, 0, 500_000, 1)), false},
		"usual JPEG": {asJPEG, image.NewRGBA(image.Rect(0, 0, 800, 420)), true},
		"large JPEG": {asJPEG, image.NewRGBA(image.Rect(0, 0, 2000, 1500)), false},
	} {
		var encoded bytes.Buffer
		err := c.encode(&encoded, c.picture)
		file := encoded.Bytes()
		size, format, errHeader := image.DecodeConfig(bytes.NewReader(file))
		if err := errors.Join(err, errHeader); err != nil {
			t.Fatal(err)
		}
		allocated := allocatedBy(func() { _, _, err = image.Decode(bytes.NewReader(file)) })
		if estimate := decodingMemory(file, format, size); err != nil || int64(allocated) > estimate {
			t.Errorf("%s: decoding took %d bytes, the estimate is %d: %v", name, allocated, estimate, err)
		}
		if _, err := thumbnail(t.Context(), file, budget); (err == nil) != c.fits {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestImageYieldsToTheLimitOfACard(t *testing.T) {
	n := serveImage(t, `<meta name="description" content="`+strings.Repeat("😀", 400)+`">`, noise(t, 100, 100))
	if card := n.card(t, siteURL+"?"+strings.Repeat("&", 1500)); card.Image != nil || !card.fits() {
		t.Errorf("the card has an image of %d bytes", len(card.Image))
	}
}

func TestDecodingStopsWithItsRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := thumbnail(ctx, noise(t, 20, 20), decodingMax); err == nil {
		t.Error("the image was decoded")
	}
}
