import { fork } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';

import { isDaosError, retrying } from '@daos/common';
import { configureLogging, markLog, optimizeSooner } from '@daos/gurt';
import { CommanderError } from 'commander';

import { Mount, shownSource } from './fs/mount.js';
import { backgroundLog } from './log_file.js';
import { dfuseProgram, mountRequest, type DfuseFlags, type MountRequest } from './program.js';

const AGENT_POLL_MS = 200;

/** Tells the process in the background that somebody waits for its first message. */
const BACKGROUND = 'DFUSE_BACKGROUND';

/** That message. */
type Outcome = { readonly notices: readonly string[] } | { readonly error: string };

/**
 * Runs dfuse with the words of a command line; the result is its exit code. `words`: those that this process was started with, when they are
 * others. `agentWaitMs`: how long to wait for an agent that is not listening yet.
 */
export async function runDfuse(argv: readonly string[], words = argv, agentWaitMs = 0): Promise<number> {
  const program = dfuseProgram({});
  try {
    program.parse(argv, { from: 'user' });
    const flags = program.opts<DfuseFlags>();
    const request = mountRequest(program.args, flags);
    const directory = await checkedFolder(request.directory);
    if (!flags.foreground && process.env[BACKGROUND] !== '1') return await inBackground(words, directory);
    await serve({ ...request, directory }, agentWaitMs);
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    return report(error);
  }
}

function report(error: unknown): number {
  if (process.env[BACKGROUND] === '1' && process.send) process.send({ error: describe(error) } satisfies Outcome);
  else print([describe(error)]);
  return 1;
}

function print(lines: readonly string[]): void {
  for (const line of lines) process.stderr.write(`dfuse: ${line}\n`);
}

function describe(error: unknown): string {
  const { code, syscall, message } = error as NodeJS.ErrnoException;
  if (syscall === 'spawn') return 'fusermount3 is not installed: install the package fuse3, or mount as root';
  if (syscall === 'open' && (code === 'ENOENT' || code === 'ENODEV')) return 'this machine has no /dev/fuse: load the kernel module fuse';
  if (syscall === 'mount' && code === 'EPERM' && !isDeviceOpen())
    return `${message}: only root may use /dev/fuse here (chmod 666 /dev/fuse)`;
  return message;
}

function isDeviceOpen(): boolean {
  try {
    accessSync('/dev/fuse', constants.R_OK | constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** The folder's whole path. It has to be there, and nothing else may be mounted there that does not answer. */
async function checkedFolder(path: string): Promise<string> {
  const directory = resolve(path);
  const found = await stat(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOTCONN') throw new Error(`${directory} is a stale mount; remove it with: fusermount3 -u ${directory}`);
    throw new Error(error.code === 'ENOENT' ? `${directory} does not exist: create the directory first` : error.message);
  });
  if (!found.isDirectory()) throw new Error(`${directory} is not a directory`);
  return directory;
}

/** Mounts and serves until the folder is unmounted or a signal comes. */
async function serve(request: MountRequest, agentWaitMs: number): Promise<void> {
  // a mount has no other way to report a reconnection or a missing guard
  if (!process.env['D_LOG_MASK']) configureLogging({ mask: 'WARN' });
  // mounts share the default log, whose lines carry the process ID
  if (process.env[BACKGROUND] === '1') markLog(`mounting ${shownSource(request)} at ${request.directory}`);
  const waiting = { pauses: { nextMs: () => AGENT_POLL_MS }, timeoutMs: agentWaitMs, mayPass: isAgentAbsent };
  const mount = await retrying(waiting, () => Mount.open(request));
  optimizeSooner();
  const isDowngraded = !mount.isWritable && !request.readOnly && request.snapshot === undefined;
  const notices = isDowngraded
    ? [...request.notices, `no write permission for ${shownSource(request)}: mounted read-only`]
    : request.notices;
  const stopped = new Promise<void>((done) => {
    // started by another program, it goes with that
    if (process.env['DAOS_PARENT_WATCH'] === '1') process.stdin.on('end', done).on('error', done).resume();
    // Only a repeated signal gives up: a terminal and a parent process may each send one of their own.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.once(signal, () => {
        process.once(signal, () => {
          mount.abandon();
          process.exit(1);
        });
        done();
      });
    }
  });
  if (process.env[BACKGROUND] === '1' && process.send) {
    process.send({ notices } satisfies Outcome);
    process.disconnect();
  } else {
    print(notices);
    process.stdout.write(`${request.directory} shows ${shownSource(request)}; Ctrl-C unmounts it\n`);
  }
  try {
    await Promise.race([mount.ended, stopped]);
  } finally {
    // a pipe that is being read would keep the process
    process.stdin.destroy();
    await mount.close();
  }
}

function isAgentAbsent(error: unknown): boolean {
  return isDaosError(error, 'AGENT_COMM') && !isDaosError(error.cause, 'NO_PERM');
}

/** Starts this program once more, on its own, and waits until the folder is mounted. */
function inBackground(words: readonly string[], directory: string): Promise<number> {
  const { stderr, env, notices } = backgroundLog(directory);
  print(notices);
  const child = fork(process.argv[1] ?? '', words, {
    detached: true,
    stdio: ['ignore', 'ignore', stderr, 'ipc'],
    env: { ...process.env, ...env, [BACKGROUND]: '1' },
  });
  return new Promise((done) => {
    const finish = (outcome: Outcome): void => {
      print('error' in outcome ? [outcome.error] : outcome.notices);
      child.removeAllListeners();
      if (child.connected) child.disconnect();
      child.unref();
      done('error' in outcome ? 1 : 0);
    };
    child.once('message', finish);
    child.once('error', (error) => finish({ error: error.message }));
    child.once('exit', (code, signal) => finish({ error: `the background process exited (${signal ?? `code ${code}`})` }));
  });
}
