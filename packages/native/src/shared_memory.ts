import { addon } from './addon.js';

/**
 * Where a process receives shared memory from another process of its network namespace, whatever their users and PID namespaces.
 * Its name is public, so the two agree on a secret token in another way.
 */
export class MemoryMailbox {
  private fd: number;

  /** Throws the system's error (EADDRINUSE). */
  constructor(name: string) {
    this.fd = addon().mailboxOpen(name);
  }

  /**
   * Maps the memory that has arrived, without waiting. Throws EAGAIN if there is none, EACCES if the first message has another token,
   * and EINVAL if the memory has another length or could be truncated.
   */
  receive(token: Uint8Array, length: number): ArrayBuffer {
    return addon().memoryReceive(this.fd, token, length);
  }

  close(): void {
    if (this.fd >= 0) addon().closeFd(this.fd);
    this.fd = -1;
  }
}

/**
 * Creates zeroed memory whose length nobody can change, sends it to a mailbox, and maps it. Pages are allocated at their first use, and
 * freed when neither process has the memory any more. Never waits. Throws the system's error (ECONNREFUSED: no such mailbox).
 */
export function sendSharedMemory(mailboxName: string, token: Uint8Array, length: number): ArrayBuffer {
  return addon().memorySend(mailboxName, token, length);
}

/** Unmaps the memory at once, and leaves all its views empty. Idempotent. */
export function unmapSharedMemory(memory: ArrayBuffer): void {
  addon().memoryUnmap(memory);
}
