#!/bin/sh
# Writes the samples in this directory. It needs FFmpeg, ExifTool and libheif's heif-enc.
set -eu
cd "$(dirname "$0")"
encode() { ffmpeg -v error -y -f lavfi -i color=teal:16x16 -frames:v 1 "$@"; }
tag() { exiftool -q -overwrite_original "$@"; }

for name in exif.png exif.tiff exif.webp city.tiff xmp.gif keys.mov; do encode "$name"; done
for name in loci.mp4 tag.webm; do encode -metadata location=+48.1372+011.5756/ "$name"; done
heif-enc -o exif.heic exif.png
tag -GPSLatitude=48.1372 -GPSLongitude=11.5756 exif.* xmp.gif
tag -Keys:GPSCoordinates='48.1372, 11.5756' keys.mov
tag -XMP:City=Munich city.tiff
