import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const SOCKET_NAME = 'daos_server.sock';
const SOCKET_PATH_BYTES_MAX = 107;

/** Makes the folder of sockets; returns the path of the server's own. */
export function prepareSocketDir(dir: string): string {
  const stat = statSync(dir, { throwIfNoEntry: false });
  if (stat && !stat.isDirectory()) throw new Error(`dRPC server setup: socket_dir ${dir} is not a directory`);
  try {
    mkdirSync(dir, { recursive: true, mode: 0o755 });
  } catch (cause) {
    throw new Error(`dRPC server setup: socket_dir ${dir} cannot be made: ${(cause as Error).message}`, {
      cause,
    });
  }
  const path = join(dir, SOCKET_NAME);
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) {
    throw new Error(`socket_dir ${dir} is too long: the path of a Unix socket has at most ${SOCKET_PATH_BYTES_MAX} bytes`);
  }
  return path;
}
