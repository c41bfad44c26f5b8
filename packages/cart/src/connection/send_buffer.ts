import type { Socket } from 'node:net';

import { setSendBuffer } from '@daos/native';
import { getLogger } from '@daos/gurt';

const log = getLogger('crt');

/**
 * What the kernel keeps of a connection between processes of one host. With its default, 208 KiB, 1 MiB takes both of them
 * turns of five, and each turn costs more than copying what it brings.
 */
const SEND_BUFFER_BYTES = 1024 * 1024;

/** The socket's handle below `net`, which has no public name. */
type WithHandle = Socket & { readonly _handle?: { readonly fd?: number } | null };

let isAvailable = true;

/** Gives a Unix socket a larger send buffer. Without the native addon it stays as it is, and works. TCP sizes its own. */
export function widenSendBuffer(socket: Socket): void {
  const fd = (socket as WithHandle)._handle?.fd;
  if (!isAvailable || socket.remoteAddress !== undefined || fd === undefined || fd < 0) return;
  try {
    setSendBuffer(fd, SEND_BUFFER_BYTES);
  } catch (error) {
    isAvailable = false;
    log.debug(`cannot enlarge send buffers: ${(error as Error).message}`);
  }
}
