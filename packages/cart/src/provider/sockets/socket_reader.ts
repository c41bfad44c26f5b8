import { Socket, type OnReadOpts } from 'node:net';

import type { ByteReceiver } from '../provider.js';

/**
 * Where the bytes of all sockets of a thread arrive, in turn: what arrives is taken out at once. A buffer of its own for
 * each read would be so much garbage that every few dozen MiB cost a collection of the whole heap. Short frames are looked at
 * where they are, so it should hold what a peer sends at once.
 */
const SHARED = Buffer.allocUnsafeSlow(256 * 1024);
/**
 * Behind long data mostly comes more of it: then as much is read as a header and a body take, so that the data itself lands
 * where it belongs.
 */
const HEADER_READ = SHARED.subarray(0, 4 * 1024);

/** The socket's handle below `net`, which has no public name. */
interface Handle {
  /** From now on, the socket reads into this buffer. */
  useUserBuffer?(buffer: Uint8Array): void;
}
type WithHandle = Socket & { _handle?: Handle | null };

/** Reads a socket into one buffer that is used again, or straight to where long data belongs. */
export class SocketReader {
  /** Undefined until there is one: then nothing is expected to come. */
  receiver: ByteReceiver | undefined;
  /** The last read took all there was: no other follows in this turn of the event loop. */
  isDrained = false;
  private isLanding = false;
  private hasLanded = false;

  /** For `connect`, and for `adopt`. */
  readonly onread: OnReadOpts = {
    buffer: () => {
      const place = this.receiver?.landingPlace();
      this.isLanding = place !== undefined;
      const shared = this.hasLanded ? HEADER_READ : SHARED;
      this.hasLanded = this.isLanding;
      return place ?? shared;
    },
    callback: (length, buffer) => {
      this.isDrained = length < buffer.length;
      if (this.isLanding) this.receiver?.receiveLanded(length);
      else this.receiver?.receiveShared(SHARED, length);
      return true;
    },
  };

  /** The landing place is given up: whatever comes next goes elsewhere, or the socket is closed if it cannot be redirected. */
  leaveLanding(socket: Socket): void {
    if (!this.isLanding) return;
    this.isLanding = false;
    const handle = (socket as WithHandle)._handle;
    if (typeof handle?.useUserBuffer === 'function') handle.useUserBuffer(SHARED);
    else socket.destroy(new Error('this version of Node.js cannot change the buffer of a pending read'));
  }

  /**
   * Takes over a connection that a server accepted with `pauseOnConnect`; `net` itself lets only those choose where bytes
   * are read to who connect. The accepted socket stays as an empty shell until the end, for its server counts it. Where
   * sockets are not made as expected, it is given back as it is: its `data` events do the same, slower.
   */
  adopt(accepted: Socket): Socket {
    const shell = accepted as WithHandle;
    const handle = shell._handle;
    if (typeof handle?.useUserBuffer !== 'function') return accepted;
    shell._handle = null;
    const options = { handle, onread: this.onread };
    const socket = new Socket(options);
    socket.once('close', () => accepted.destroy());
    return socket;
  }
}
