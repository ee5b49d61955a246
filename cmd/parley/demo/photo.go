package demo

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// photoLine begins a line that is the caption of a photo. Of old ones the caption alone is
// there.
const photoLine = "{photo} "

// photosSince is how old a photo may be.
const photosSince = 60 * day

// Of a photo, in pixels.
const (
	photoWidth  = 720
	photoHeight = 495
)

// photo makes a draft show a picture, which is put where a client would put it.
func (f *filler) photo(d *parley.Draft, from int, caption string) error {
	rng := generator(f.o.Seed, forPhotos, f.sent)
	large, small := paint(rng, photoWidth, photoHeight)
	by := f.logins[from].Identity
	file := media.File{
		Tenant: by.Tenant, Conversation: d.Conversation, By: by.User,
		Size: int64(len(large)), Type: "image/jpeg", SHA256: sha256.Sum256(large),
	}
	t, err := f.media.Upload(&file)
	if err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(f.ctx, http.MethodPut, t.URL, bytes.NewReader(large))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", file.Type)
	a := answer{header: make(http.Header)}
	if f.media.ServeHTTP(&a, q); a.status != http.StatusCreated {
		return fmt.Errorf("photo upload failed with HTTP status %d", a.status)
	}
	claim := media.Claim{Tenant: by.Tenant, Conversation: d.Conversation, By: by.User, Stream: d.Stream, Number: d.Number}
	if err := f.media.Claim(t.Media, claim); err != nil {
		return err
	}
	d.Kind, d.Media = parley.KindImage, []parley.MediaID{t.Media}
	d.Body, err = json.Marshal(map[string]any{"caption": caption, "files": []map[string]any{{
		"kind": "image", "name": "photo.jpg", "type": file.Type, "size": file.Size, "width": photoWidth, "height": photoHeight,
		"thumbnail": base64.StdEncoding.EncodeToString(small),
	}}})
	return err
}

// answer takes what a handler says.
type answer struct {
	header http.Header
	status int
	text   strings.Builder
}

func (a *answer) Header() http.Header         { return a.header }
func (a *answer) Write(b []byte) (int, error) { return a.text.Write(b) }
func (a *answer) WriteHeader(status int)      { a.status = status }

// paint is a landscape in the evening or the morning, large and as a thumbnail.
func paint(rng *rand.Rand, width, height int) (large, small []byte) {
	hue := rng.Float64()
	sun, turn := 0.2+0.6*rng.Float64(), 6*rng.Float64()
	draw := func(w, h int) []byte {
		img := image.NewRGBA(image.Rect(0, 0, w, h))
		for y := range h {
			for x := range w {
				img.SetRGBA(x, y, landscapeAt(float64(x)/float64(w), float64(y)/float64(h), hue, sun, turn))
			}
		}
		var b bytes.Buffer
		_ = jpeg.Encode(&b, img, &jpeg.Options{Quality: 82}) // a buffer takes all
		return b.Bytes()
	}
	return draw(width, height), draw(48, 33)
}

// landscapeAt is the colour at a place, from 0 to 1: sky, sun, two rows of hills, water.
func landscapeAt(x, y, hue, sun, turn float64) color.RGBA {
	mix := func(from, to [3]float64, part float64) color.RGBA {
		var c [3]uint8
		for i := range c {
			c[i] = uint8(255 * (from[i] + (to[i]-from[i])*part))
		}
		return color.RGBA{c[0], c[1], c[2], 255}
	}
	far := 0.55 - 0.1*math.Sin(x*7+turn)*math.Cos(x*3)
	near := 0.64 - 0.07*math.Sin(x*9+2*turn)
	switch {
	case y > 0.72:
		return mix([3]float64{0.3, 0.45 + hue/8, 0.55}, [3]float64{0.1, 0.2, 0.3}, (y-0.72)/0.28)
	case y > near:
		return mix([3]float64{0.2, 0.35 + hue/6, 0.4}, [3]float64{0.3, 0.45, 0.45}, (y-near)*5)
	case y > far:
		return mix([3]float64{0.45, 0.55, 0.62 + hue/8}, [3]float64{0.6, 0.68, 0.7}, (y-far)*5)
	case math.Hypot(x-sun, (y-0.33)*0.69) < 0.045:
		return color.RGBA{255, 243, 207, 255}
	}
	return mix([3]float64{0.4 + hue/3, 0.6, 0.85 - hue/4}, [3]float64{0.99, 0.87, 0.7}, y*1.6)
}
