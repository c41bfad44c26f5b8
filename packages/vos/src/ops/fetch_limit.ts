import { DaosError } from '@daos/common';

/** What a piece takes at least beside its data. */
const PIECE_BYTES = 128;
/** Chunks with a checksum are read as a whole, however little of them is asked for: so many times what is returned may be held. */
const HELD_SHARE = 4;

/** Adds up what a fetch finds, so that one that takes too much is refused before it reads. */
export class FetchLimit {
  private returnedBytes = 0;
  private heldBytes = 0;
  private bytesMax = Infinity;

  begin(bytesMax = Infinity): void {
    this.returnedBytes = 0;
    this.heldBytes = 0;
    this.bytesMax = bytesMax;
  }

  /** One more piece: so many bytes are returned, and so many read for them. DER_OVERFLOW. */
  add(returnedBytes: number, readBytes: number): void {
    this.returnedBytes += returnedBytes;
    this.heldBytes += readBytes + PIECE_BYTES;
    if (this.returnedBytes > this.bytesMax) throw overflow('return', this.returnedBytes, this.bytesMax);
    if (this.heldBytes > this.bytesMax * HELD_SHARE) throw overflow('hold', this.heldBytes, this.bytesMax * HELD_SHARE);
  }
}

/** The rest of the fetch was not looked at. */
function overflow(verb: 'return' | 'hold', bytes: number, bytesMax: number): DaosError {
  return new DaosError(
    'OVERFLOW',
    `a fetch would ${verb} ${bytes} bytes or more, above the limit of ${bytesMax}: request less data per fetch`,
  );
}
