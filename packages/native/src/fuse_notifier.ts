import { addon, type NotifierHandle } from './addon.js';

/** Writes messages to a descriptor on other threads. A write that blocks delays no other. */
export class FuseNotifier {
  private readonly handle: NotifierHandle;
  private readonly pending = new Map<number, (errno: number) => void>();
  private lastId = 0;

  constructor(fd: number) {
    this.handle = addon().fuseNotifierOpen(fd, (id, errno) => {
      this.pending.get(id)?.(errno);
      this.pending.delete(id);
    });
  }

  /** Resolves with 0 or the errno. `isTruncated`: one more byte follows, which the kernel cannot read. */
  send(message: Uint8Array, isTruncated: boolean): Promise<number> {
    return new Promise((resolve) => {
      addon().fuseNotifierSend(this.handle, ++this.lastId, message, isTruncated);
      this.pending.set(this.lastId, resolve);
    });
  }

  /** Resolves the pending writes with 0. Nothing may be sent afterwards. */
  close(): void {
    addon().fuseNotifierClose(this.handle);
    for (const resolve of this.pending.values()) resolve(0);
    this.pending.clear();
  }
}
