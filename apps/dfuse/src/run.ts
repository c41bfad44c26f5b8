import { fork } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';

import { CommanderError } from 'commander';

import { Mount, shownSource } from './fs/mount.js';
import { dfuseProgram, mountRequest, type DfuseFlags, type MountRequest } from './program.js';

/** Tells the process in the background that somebody waits for its first message. */
const BACKGROUND = 'DFUSE_BACKGROUND';

/**
 * Runs dfuse with the words of a command line; the result is its exit code. `words`: those that this process was started with, when they are
 * others.
 */
export async function runDfuse(argv: readonly string[], words = argv): Promise<number> {
  const program = dfuseProgram({});
  try {
    program.parse(argv, { from: 'user' });
    const flags = program.opts<DfuseFlags>();
    const request = mountRequest(program.args, flags);
    const directory = await checkedFolder(request.directory);
    if (!flags.foreground && process.env[BACKGROUND] !== '1') return await inBackground(words);
    await serve({ ...request, directory }, flags);
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    return report(error);
  }
}

function report(error: unknown): number {
  const text = `dfuse: ${describe(error)}`;
  if (process.env[BACKGROUND] === '1' && process.send) process.send(text);
  else process.stderr.write(`${text}\n`);
  return 1;
}

function describe(error: unknown): string {
  const { code, syscall, message } = error as NodeJS.ErrnoException;
  if (syscall === 'spawn') return 'fusermount3 is not installed; it comes with the package fuse3. The superuser can mount without it';
  if (syscall === 'open' && (code === 'ENOENT' || code === 'ENODEV')) return 'this machine has no /dev/fuse: load the kernel module fuse';
  if (syscall === 'mount' && code === 'EPERM' && !isDeviceOpen())
    return `${message}: only the superuser may use /dev/fuse here (chmod 666 /dev/fuse)`;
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
    if (error.code === 'ENOTCONN') throw new Error(`${directory} is a mount whose program is gone; first: fusermount3 -u ${directory}`);
    throw new Error(error.code === 'ENOENT' ? `${directory} does not exist: make the folder first` : error.message);
  });
  if (!found.isDirectory()) throw new Error(`${directory} is no folder`);
  return directory;
}

/** Mounts and serves until the folder is unmounted or a signal comes. */
async function serve(request: MountRequest, flags: DfuseFlags): Promise<void> {
  const mount = await Mount.open({
    ...request,
    system: flags.sysName,
    caches: flags.disableCaching !== true,
    sharesLocks: flags.enableLocalFlock !== true,
    writesBack: flags.enableWbCache === true && flags.disableWbCache !== true && flags.disableCaching !== true,
    // where the kernel collects writes, it sends several at a time itself
    writesBehind: flags.disableWbCache !== true && flags.enableWbCache !== true,
  });
  const stopped = new Promise<void>((done) => {
    // started by another program, it goes with that
    if (process.env['DAOS_PARENT_WATCH'] === '1') process.stdin.on('end', done).on('error', done).resume();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => done());
  });
  if (process.env[BACKGROUND] === '1' && process.send) {
    process.send('mounted');
    process.disconnect();
  } else process.stdout.write(`${request.directory} shows ${shownSource(request)}; Ctrl-C unmounts it\n`);
  try {
    await Promise.race([mount.ended, stopped]);
  } finally {
    await mount.close();
    // a pipe that is being read would keep the process
    process.stdin.destroy();
  }
}

/** Starts this program once more, on its own, and waits until the folder is mounted. */
function inBackground(words: readonly string[]): Promise<number> {
  const child = fork(process.argv[1] ?? '', words, { detached: true, stdio: 'ignore', env: { ...process.env, [BACKGROUND]: '1' } });
  return new Promise((done) => {
    const finish = (code: number, text?: string): void => {
      if (text !== undefined) process.stderr.write(`${text}\n`);
      child.removeAllListeners();
      if (child.connected) child.disconnect();
      child.unref();
      done(code);
    };
    child.once('message', (message) => (message === 'mounted' ? finish(0) : finish(1, String(message))));
    child.once('error', (error) => finish(1, `dfuse: ${error.message}`));
    child.once('exit', (code, signal) => finish(1, `dfuse: the program in the background ended (${signal ?? `code ${code}`})`));
  });
}
