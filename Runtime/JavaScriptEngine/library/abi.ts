// Builds the fields of a response that C does not; Docs/reference/abi.md specifies the bytes.

/** A little-endian number of `width` bytes. */
export function number(value: number, width: number): number[] {
  if (!(value >= 0 && value < 256 ** width)) throw new RangeError("a value is out of range");
  const bytes: number[] = [];
  for (; width > 0; width--, value = Math.floor(value / 256)) bytes.push(value % 256);
  return bytes;
}

export function joined(parts: ArrayLike<number>[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const bytes = new Uint8Array(length);
  length = 0;
  for (const part of parts) {
    bytes.set(part, length);
    length += part.length;
  }
  return bytes;
}
