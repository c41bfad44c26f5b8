import { once } from 'node:events';
import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { errorMessage } from '@daos/gurt';

const SOCKET = 'local.sock';

/** Replies to a request of one word. */
export type LockHandler = (request: string) => Promise<string>;

/**
 * Holds a folder for one system. The lock is a listening Unix socket: the kernel drops it with the process, however
 * that ends, so a crash never leaves a folder locked. Its owner and root can send requests to the holder.
 */
export class FolderLock {
  private constructor(private readonly server: Server) {}

  /** Takes the lock, or throws when another running system has it. */
  static async take(runDir: string, folder: string, handler?: LockHandler): Promise<FolderLock> {
    mkdirSync(runDir, { recursive: true });
    const path = join(runDir, SOCKET);
    if ((await reach(path))?.destroy())
      throw new Error(`a DAOS system is already running in ${folder}; stop it first, or choose another directory with --dir`);
    rmSync(path, { force: true });
    const server = createServer((socket) => {
      socket.on('error', () => undefined).unref();
      if (handler) socket.once('data', (request) => void handler(request.toString()).then((reply) => socket.end(reply)));
      else socket.destroy();
    });
    await once(server.listen(path), 'listening');
    chmodSync(path, 0o600);
    server.unref();
    return new FolderLock(server);
  }

  /** Undefined if nobody holds the lock, and empty if the holder does not reply. */
  static async ask(runDir: string, request: string, timeoutMs: number): Promise<string | undefined> {
    const socket = await reach(join(runDir, SOCKET));
    socket?.setTimeout(timeoutMs, () => socket.destroy()).write(request);
    return socket && text(socket).catch(() => '');
  }

  /** Requests in progress still get their replies. */
  release(): void {
    this.server.close();
  }
}

async function reach(path: string): Promise<Socket | undefined> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return socket;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EACCES') return undefined;
    throw new Error(`only the system's owner and root can administer it (${errorMessage(cause)})`, { cause });
  }
}
