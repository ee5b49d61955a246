package linkpreview

import (
	"bytes"
	"context"
	"image"
	_ "image/gif" // registers the format
	"image/jpeg"
	_ "image/png" // registers the format
	"io"
	"net/http"

	"golang.org/x/image/draw"
	_ "golang.org/x/image/webp" // registers the format
)

const (
	imageFloor    = 5 << 20 // bytes after decompression that an image may have under any memory limit
	pixelsMax     = 52_000_000
	thumbnailMax  = 6 << 10 // bytes
	thumbnailSide = 320     // pixels
	jpegQuality   = 55
)

// fetchThumbnail returns an image as a small JPEG. It always encodes again, so that no byte of the site's reaches a reader.
func (f *Fetcher) fetchThumbnail(ctx context.Context, link string) ([]byte, error) {
	var file []byte
	imageMax := max(imageFloor, f.decoding/8)
	err := f.get(ctx, link, "image/jpeg, image/png, image/gif, image/*;q=0.1", func(r *http.Response) (err error) {
		if r.ContentLength > imageMax {
			return errUnusable
		}
		file, err = io.ReadAll(io.LimitReader(r.Body, imageMax+1))
		return err
	})
	if err != nil || int64(len(file)) > imageMax {
		return nil, errUnusable
	}
	if err := f.decoders.acquire(ctx); err != nil {
		return nil, err
	}
	defer f.decoders.release()
	return thumbnail(ctx, file, f.decoding)
}

func thumbnail(ctx context.Context, file []byte, budget int64) ([]byte, error) {
	size, format, err := image.DecodeConfig(bytes.NewReader(file))
	if err != nil || size.Width < 1 || size.Height < 1 || size.Width > pixelsMax/size.Height || decodingMemory(file, format, size) > budget {
		return nil, errUnusable
	}
	full, _, err := image.Decode(cancellable{ctx.Err, bytes.NewReader(file)})
	if err != nil || full.Bounds().Empty() {
		return nil, errUnusable
	}
	// The smooth scaler's time and memory grow with its source, so the fast one goes first.
	small := upright(shrink(draw.ApproxBiLinear, full, 3*thumbnailSide), orientationOf(file, format))
	for side := thumbnailSide; side > 0; side = side * 4 / 5 {
		small = shrink(draw.CatmullRom, small, side)
		var encoded bytes.Buffer
		if err := jpeg.Encode(&encoded, small, &jpeg.Options{Quality: jpegQuality}); err != nil {
			return nil, err
		}
		if encoded.Len() <= thumbnailMax {
			return encoded.Bytes(), nil
		}
	}
	return nil, errUnusable
}

// shrink draws an image on white, with at most side pixels in each direction.
func shrink(scaler draw.Scaler, source image.Image, side int) image.Image {
	size := source.Bounds().Size()
	if longer := max(size.X, size.Y); longer > side {
		size = size.Mul(side).Div(longer)
	}
	small := image.NewRGBA(image.Rect(0, 0, max(size.X, 1), max(size.Y, 1)))
	draw.Draw(small, small.Bounds(), image.White, image.Point{}, draw.Src)
	scaler.Scale(small, small.Bounds(), source, source.Bounds(), draw.Over, nil)
	return small
}

// cancellable stops a decoder at the deadline. Its reads are short, because a few bytes of a progressive JPEG
// can cost a pass over all pixels.
type cancellable struct {
	err    func() error
	source io.Reader
}

// Read implements io.Reader.
func (c cancellable) Read(b []byte) (int, error) {
	const readMax = 128
	if err := c.err(); err != nil {
		return 0, err
	}
	return c.source.Read(b[:min(len(b), readMax)])
}
