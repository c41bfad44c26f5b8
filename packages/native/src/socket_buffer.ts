import { addon } from './addon.js';

/**
 * Asks for a socket's send buffer of `bytes` and returns what the kernel granted: twice that for its own needs, or what
 * net.core.wmem_max allows. Throws for a descriptor that is no socket.
 */
export function setSendBuffer(fd: number, bytes: number): number {
  return addon().setSendBuffer(fd, bytes);
}

/** Makes the kernel break a TCP connection whose data has not been acknowledged for this long. Throws for any other descriptor. */
export function setUserTimeout(fd: number, ms: number): void {
  addon().setUserTimeout(fd, ms);
}
