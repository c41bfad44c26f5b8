import { chownSync, constants, fstatSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

import { DaosError, isDaosError } from '@daos/common';
import { loadConfig } from '@daos/control';
import { DrpcServer } from '@daos/drpc';
import { errorMessage } from '@daos/gurt';

import { tiersOf } from '../config/engine_config.js';
import { serverSchema, type ServerFile } from '../config/schema.js';
import { carryOut } from './operations.js';
import { HELPER_METHOD, HELPER_MODULE, requestSchema, type HelperReply, type PrivilegedRequest } from './requests.js';
import { checkOnlyRootCanRedirect, checkOnlyRootCanWrite } from './trusted_path.js';

const REQUEST_BYTES_MAX = 8192;

export interface HelperOptions {
  readonly configPath: string;
  readonly socketPath: string;
  /** The only user that it serves. */
  readonly uid: number;
  /** Gets each line of the log. `helper_log_file` lacks those about SMART logs. */
  readonly print: (line: string) => void;
}

/** Serves `daos_server`'s requests. It reads the configuration for each, so root's changes need no restart. */
export function startHelper({ configPath, socketPath, uid, print }: HelperOptions): DrpcServer {
  const log = openLog(readTrusted(configPath).helper_log_file, print);
  const serve = async (method: number, body: Uint8Array, caller: number, pid: number): Promise<HelperReply> => {
    let subject = `process ${pid} of user ${caller}`;
    let isPoll = false;
    try {
      if (caller !== uid) throw new DaosError('NO_PERM', `daos_server_helper serves only user ${uid}: start it with --user for this user`);
      const request = parseRequest(method, body);
      subject += `: ${JSON.stringify(request)}`;
      isPoll = request.op === 'smart_log';
      // a format that never ends leaves a line too
      if (!isPoll) log(`${subject}: started`);
      const file = readTrusted(configPath);
      const result = await carryOut(request, { storage: file.engines.map((_, index) => tiersOf(file, index)), owner: uid });
      log(`${subject}: done`, isPoll);
      return { result: Buffer.from(result).toString('base64') };
    } catch (error) {
      log(`${subject}: failed: ${errorMessage(error)}`, isPoll);
      return isDaosError(error) ? { der: error.der, detail: error.detail } : { der: 'MISC', detail: errorMessage(error) };
    }
  };
  checkOnlyRootCanRedirect(dirname(socketPath));
  mkdirSync(dirname(socketPath), { recursive: true, mode: 0o755 });
  checkOnlyRootCanRedirect(socketPath);
  const server = DrpcServer.listen(socketPath, { mode: 0o600, requestBytesMax: REQUEST_BYTES_MAX });
  server.register(HELPER_MODULE, async (method, body, peer) => Buffer.from(JSON.stringify(await serve(method, body, peer.uid, peer.pid))));
  chownSync(socketPath, uid, -1);
  log(`serving user ${uid} at ${socketPath}, for the devices of ${configPath}`);
  return server;
}

function readTrusted(path: string): ServerFile {
  checkOnlyRootCanWrite(path);
  return loadConfig<ServerFile>(path, serverSchema);
}

function parseRequest(method: number, body: Uint8Array): PrivilegedRequest {
  try {
    if (method === HELPER_METHOD) return requestSchema.parse(JSON.parse(Buffer.from(body).toString()));
  } catch {
    // its text stays out of root's log
  }
  throw new DaosError('PROTO', 'daos_server_helper does not know this request: restart it if it is older than daos_server');
}

/** The file's directory usually belongs to the served user, who must not be able to make root write elsewhere. */
function openLog(file: string | undefined, print: (line: string) => void): (text: string, isPoll?: boolean) => void {
  const fd = file ? openLogFile(resolve(file), print) : undefined;
  return (text, isPoll = false) => {
    const line = `${new Date().toISOString()} ${text.replaceAll('\n', ' ')}\n`;
    print(line);
    try {
      // nothing rotates the file
      if (fd !== undefined && !isPoll) writeSync(fd, line);
    } catch (error) {
      print(`cannot write to ${file}: ${errorMessage(error)}\n`);
    }
  };
}

function openLogFile(path: string, print: (line: string) => void): number | undefined {
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK } = constants;
  try {
    checkOnlyRootCanRedirect(dirname(path));
  } catch (error) {
    // such as Ubuntu's /var/log, which the group syslog can write
    print(`helper_log_file has no effect: ${errorMessage(error)}\n`);
    return undefined;
  }
  try {
    const fd = openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0o644);
    const found = fstatSync(fd);
    if (!found.isFile() || found.nlink !== 1) throw new Error('it is not a regular file with one name');
    return fd;
  } catch (cause) {
    const remedy = 'create its directory, remove what is in its place, or correct the setting';
    throw new DaosError('INVAL', `cannot use helper_log_file ${path} (${errorMessage(cause)}): ${remedy}`, { cause });
  }
}
