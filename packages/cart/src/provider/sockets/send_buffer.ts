import type { Socket } from 'node:net';

import { setSendBuffer, setUserTimeout } from '@daos/native';
import { getLogger } from '@daos/gurt';

import { UNACKNOWLEDGED_MS_MAX } from '../../limits.js';

const log = getLogger('crt');

/**
 * What the kernel keeps of a connection between processes of one host. With its default, 208 KiB, 1 MiB takes both of them
 * turns of five, and each turn costs more than copying what it brings.
 */
const SEND_BUFFER_BYTES = 1024 * 1024;

/** The socket's handle below `net`, which has no public name. */
type WithHandle = Socket & { readonly _handle?: { readonly fd?: number } | null };

let isAvailable = true;

/** Gives a Unix socket a larger send buffer, and a TCP socket a limit on retransmissions. Without the native addon both work as they are. */
export function tuneSocket(socket: Socket): void {
  const fd = (socket as WithHandle)._handle?.fd;
  if (!isAvailable || fd === undefined || fd < 0) return;
  try {
    if (socket.remoteAddress === undefined) setSendBuffer(fd, SEND_BUFFER_BYTES);
    else setUserTimeout(fd, UNACKNOWLEDGED_MS_MAX);
  } catch (error) {
    isAvailable = false;
    log.debug(`cannot set socket options: ${(error as Error).message}`);
  }
}
