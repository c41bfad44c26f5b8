// Arrays that are large and mostly stay untouched: the timestamps of one target are 45 MB. They are shared with nobody. But V8 collects all
// garbage after each 64 MB of other array buffers, whether these have pages or not.

export function sparseInt32(length: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(length * Int32Array.BYTES_PER_ELEMENT));
}

export function sparseUint32(length: number): Uint32Array {
  return new Uint32Array(new SharedArrayBuffer(length * Uint32Array.BYTES_PER_ELEMENT));
}
