package linkpreview

import (
	"bytes"
	"image"
	"image/color"
)

// decodingMax limits the bytes for decoding an image. One image is decoded at a time.
const decodingMax = 48 << 20

// decodingBudget returns the share of a memory limit, which is 0 if there is none.
func decodingBudget(limit int64) int64 {
	if limit == 0 {
		return decodingMax
	}
	return min(decodingMax, limit/16)
}

// decodingMemory returns the most that Go's decoders allocate for a file with a valid header.
// The number of pixels alone does not say: a pixel takes between 1 and 24 bytes.
func decodingMemory(file []byte, format string, c image.Config) int64 {
	const padding = 32 // covers whole blocks, and the buffers for rows
	pixels := int64(c.Width+padding) * int64(c.Height+padding)
	switch format {
	case "png":
		return pixels * pngPixelSize(file)
	case "jpeg":
		return pixels * jpegPixelSize(file, c.ColorModel)
	case "webp":
		return webpMemory(file, pixels)
	}
	return pixels * 2 // an interlaced GIF is copied
}

func pngPixelSize(file []byte) int64 {
	const nameAt, depthAt, interlaceAt = 12, 24, 28
	misplaced := !bytes.HasPrefix(file[nameAt:], []byte("IHDR")) // the decoder allows other chunks before the header
	size := int64(4)
	if misplaced || file[depthAt] == 16 {
		size *= 2
	}
	if misplaced || file[interlaceAt] != 0 {
		size *= 2
	}
	return size
}

func jpegPixelSize(file []byte, model color.Model) int64 {
	const progressiveMarker, converted, coefficient = "\xff\xc2", 4, 4
	components := int64(3)
	if model == color.CMYKModel {
		components = 4
	}
	if bytes.Contains(file, []byte(progressiveMarker)) {
		return components*(1+coefficient) + converted
	}
	return components + converted
}

// webpMemory includes the Huffman trees of a lossless image or an alpha channel. Each 16 pixels can have their own.
func webpMemory(file []byte, pixels int64) int64 {
	const groupsMax, groupSize = 2600, 96 << 10
	if bytes.Contains(file, []byte("VP8L")) || bytes.Contains(file, []byte("ALPH")) {
		return pixels*12 + min(pixels/16, groupsMax)*groupSize
	}
	return pixels*2 + int64(len(file))
}
