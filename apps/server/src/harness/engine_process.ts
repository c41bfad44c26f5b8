import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

import { Fault, type ControlLog } from '@daos/control';
import { identifyProcess, processState, waitForProcessEnd, type ProcessIdentity } from '@daos/gurt';
import { reserveBlocks } from '@daos/native/internal';
import { z } from 'zod';

import { directoryIdOf, isCopiedPidFile } from '../host/pid_file.js';
import type { EngineCommand } from './engine_command.js';

/** An engine ends by itself when its server is gone. */
const STALE_EXIT_WAIT_MS = 5_000;
/** One that was killed ends when the disk has done what it was asked for. */
const KILLED_EXIT_WAIT_MS = 120_000;
/** Longer than any record, so that each one covers the one before. */
const PID_FILE_BYTES = 256;
const PROGRAM_WORD = 'daos_engine';
/** Another process may have inherited the pipe. */
const OUTPUT_WAIT_MS = 200;
/** An engine without a log file writes its whole log to standard error, each line with its level first. */
const BELOW_ERROR = /^(DBUG|INFO|NOTE|WARN) /;

export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** `signal: killed`, `exit status 1`: why a process ended. */
export function describeExit(status: ExitStatus): string {
  if (status.signal) return `signal: ${status.signal}`;
  return `exit status ${status.code ?? 'unknown'}`;
}

/** One run of an engine's program. */
export class EngineProcess {
  readonly exited: Promise<ExitStatus>;
  private lastErrorLine = '';

  private constructor(
    private readonly child: ChildProcess,
    private readonly pidFile: string,
  ) {
    this.exited = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        try {
          overwritePidFile(this.pidFile, '');
        } catch {
          // A disk that fails often ends the engine, too. The file names a process that is gone: it counts for nothing.
        }
        resolve({ code, signal });
      });
      child.once('error', () => {
        resolve({ code: null, signal: null });
      });
    });
  }

  /** Starts the program; its output goes line by line to the server's log as `daos_engine:<index> text`. */
  static async start(command: EngineCommand, index: number, mount: string, log: ControlLog): Promise<EngineProcess> {
    const pidFile = pidFileOf(mount);
    await reservePidFile(pidFile);
    const child = spawn(command.program, command.args, {
      env: command.env,
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: true,
    });
    const engine = new EngineProcess(child, pidFile);
    // The pipe is only watched for its end; the engine reads nothing from it.
    child.stdin.on('error', () => undefined);
    const failed = new Promise<never>((_, reject) => child.once('error', reject));
    await Promise.race([new Promise((resolve) => child.once('spawn', resolve)), failed]);
    forward(child.stdout, (line) => {
      log.info(`daos_engine:${index} ${line}`);
    });
    forward(child.stderr, (line) => {
      if (BELOW_ERROR.test(line)) log.info(`daos_engine:${index} ${line}`);
      else log.error(`daos_engine:${index} ${(engine.lastErrorLine = line)}`);
    });
    const pid = child.pid;
    const engineId = pid === undefined ? undefined : identifyProcess(pid);
    const server = identifyProcess(process.pid);
    try {
      if (engineId && server) overwritePidFile(pidFile, JSON.stringify({ engine: engineId, server, directory: directoryIdOf(pidFile) }));
    } catch (error) {
      // Nobody would know of it: the next start would put a second engine on the same storage.
      engine.kill('SIGKILL');
      await engine.exited;
      throw error;
    }
    return engine;
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  /** After the exit: its last line on standard error that was no ordinary log line; empty without one. */
  async lastError(): Promise<string> {
    const { stderr } = this.child;
    if (stderr && !stderr.closed) await once(stderr, 'close', { signal: AbortSignal.timeout(OUTPUT_WAIT_MS) }).catch(() => undefined);
    return this.lastErrorLine;
  }

  kill(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }
}

function forward(stream: Readable, write: (line: string) => void): void {
  createInterface({ input: stream, crlfDelay: Number.POSITIVE_INFINITY }).on('line', write);
}

function pidFileOf(mount: string): string {
  return join(mount, 'engine.pid');
}

/** The file is never removed or truncated: a start on a full disk could not get its block back. */
async function reservePidFile(path: string): Promise<void> {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT);
  await reserveBlocks(file.fd).finally(() => file.close());
}

function overwritePidFile(path: string, record: string): void {
  writeFileSync(path, record.padEnd(PID_FILE_BYTES), { flag: 'r+' });
}

const identitySchema = z.object({ pid: z.int().positive(), startTicks: z.string() });
const pidFileSchema = z.object({ engine: identitySchema, server: identitySchema, directory: z.string().optional() });

/**
 * Makes sure that no engine of an earlier server still holds the storage: waits for it to end, as it does when its
 * server is gone, then kills it. Throws a fault when its server is alive: the storage is in use.
 */
export async function clearStaleEngine(mount: string, log: ControlLog, waitMs = STALE_EXIT_WAIT_MS): Promise<void> {
  const record = await readPidFile(pidFileOf(mount));
  if (!record || !isEngine(record.engine)) return;
  const { engine, server } = record;
  if (processState(server) === 'running' && server.pid !== process.pid) throw faultStorageInUse(mount, server.pid);
  log.notice(`engine process ${engine.pid} of an earlier server still holds ${mount}; waiting for it to exit`);
  if (await waitForProcessEnd(engine, waitMs)) return;
  if (processState(engine) === 'running') {
    log.notice(`killing engine process ${engine.pid}`);
    process.kill(engine.pid, 'SIGKILL');
  }
  if (await waitForProcessEnd(engine, KILLED_EXIT_WAIT_MS)) return;
  throw new Error(`engine process ${engine.pid} of an earlier server was killed, but has not exited: it is blocked on disk I/O`);
}

/** Whether a process is there and was started as an engine. */
function isEngine(identity: ProcessIdentity): boolean {
  const state = processState(identity);
  // one that is ending does not know its command line any more
  if (state !== 'running') return state === 'ending';
  try {
    return readFileSync(`/proc/${identity.pid}/cmdline`, 'utf8').includes(PROGRAM_WORD);
  } catch {
    return false;
  }
}

function faultStorageInUse(mount: string, pid: number): Fault {
  return new Fault({
    domain: 'server',
    code: 601,
    description: `storage ${mount} is in use by another daos_server (pid: ${pid})`,
    resolution: 'stop the other daos_server first, or configure other storage',
  });
}

async function readPidFile(path: string): Promise<{ engine: ProcessIdentity; server: ProcessIdentity } | undefined> {
  try {
    const record = pidFileSchema.parse(JSON.parse(await readFile(path, 'utf8')));
    return isCopiedPidFile(path, record) ? undefined : record;
  } catch {
    // Missing, blank, or cut off by a crash: an engine that could be identified by it was never left running for long.
    return undefined;
  }
}
