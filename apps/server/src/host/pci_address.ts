/** In the kernel's spelling; undefined for anything else. The domains behind VMD have five digits. */
export function parsePciAddress(text: string): string | undefined {
  const address = text.trim().toLowerCase();
  return /^[\da-f]{4,5}:[\da-f]{2}:[01][\da-f]\.[0-7]$/.test(address) ? address : undefined;
}
