import { erasureCodeOf } from '../../ec/code.js';

const BLOCKS = 16;
const SUMS = 4;
const SIGNATURE_BYTES_MAX = 64;

/**
 * A short signature that is linear in the field of the erasure code (Schwarz and Miller, "Store, Forget, and Check", 2006): the parity of
 * the signatures of a stripe's data cells is the signature of its parity cell. So parity is verified without moving any cell.
 *
 * Each round replaces 16 blocks by their 4 parity blocks. It keeps every difference in up to 4 blocks, and loses another with a
 * probability of 2^-32 at most. Bytes up to `length` count as zeros.
 */
export function signatureOf(bytes: Uint8Array, length = bytes.length): Uint8Array {
  const code = erasureCodeOf(BLOCKS, SUMS);
  let data = bytes;
  for (let size = length; size > SIGNATURE_BYTES_MAX; size = data.length) {
    const blockBytes = Math.ceil(size / BLOCKS);
    const sums = Buffer.allocUnsafe(SUMS * blockBytes);
    code.encode(blocksOf(data, BLOCKS, blockBytes), blocksOf(sums, SUMS, blockBytes));
    data = sums;
  }
  return padded(data, data === bytes ? length : data.length);
}

function blocksOf(bytes: Uint8Array, count: number, blockBytes: number): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => {
    const block = bytes.subarray(i * blockBytes, (i + 1) * blockBytes);
    return block.length === blockBytes ? block : padded(block, blockBytes);
  });
}

function padded(bytes: Uint8Array, length: number): Uint8Array {
  const copy = new Uint8Array(length);
  copy.set(bytes);
  return copy;
}
