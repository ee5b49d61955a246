function safe(address: string): string | null {
  try {
    const url = new URL(address);
    return url.protocol === "http:" || url.protocol === "https:" ? url.href : null;
  } catch {
    return null;
  }
}

/** picture is an address that may be shown as an image, or nothing. */
export function picture(reference: string | undefined): string | null {
  if (!reference) return null;
  if (/^data:image\/(png|jpeg|gif|webp|svg\+xml|avif);base64,[A-Za-z0-9+/=]+$/.test(reference)) return reference;
  return /^https:\/\//i.test(reference) ? safe(reference) : null;
}
