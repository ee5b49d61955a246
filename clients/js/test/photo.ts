// A photo's metadata with a GPS position.
const hex = (digits: string) => Buffer.from(digits.replaceAll(" ", ""), "hex");

/** 48° 8' 14", as three fractions. */
export const latitude = hex("00000030 00000001 00000008 00000001 0000000e 00000001");

export const exif = Buffer.concat([
  hex("4d4d 002a 00000008"),
  // The orientation, and the offset of the GPS directory: 38.
  hex("0002  0112 0003 00000001 00060000  8825 0004 00000001 00000026  00000000"),
  hex("0001  0002 0005 00000003 00000038  00000000"),
  latitude,
]);

export const jpeg = Buffer.concat([hex("ffd8 ffe1 0058"), Buffer.from("Exif\0\0"), exif, hex("ffd9")]);
