// node user_program.js mount DIRECTORY | library CHECKOUT POOL: makes the file calls that its parent sends. A process with files open on
// a paused mount cannot start others, so the thrasher itself opens none.
import * as promises from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as client from '@daos/client';
import type * as dfs from '@daos/dfs';

import type { Place } from './access.js';
import { FileCalls, readToEnd, type FileSystem } from './file_calls.js';

export interface Request {
  readonly id: number;
  readonly method: keyof FileCalls;
  readonly args: readonly unknown[];
  readonly place: Place | undefined;
}

export interface Reply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

type Serve = (request: Request) => Promise<unknown>;

function call(calls: FileCalls, { method, args }: Request): Promise<unknown> {
  return Reflect.apply(calls[method], calls, args) as Promise<unknown>;
}

/** EIO stands for many errors of DAOS. */
function textOf(error: unknown): string {
  const { code, cause } = error as NodeJS.ErrnoException;
  return code === 'EIO' && cause instanceof Error ? `${String(error)} (${cause.message})` : String(error);
}

async function readWhole(path: string): Promise<Buffer> {
  await using file = await promises.open(path);
  return await readToEnd(file);
}

const kernelFs = { ...promises, readFile: readWhole } as unknown as FileSystem;

function onMount(root: string): Serve {
  const current = new FileCalls(kernelFs, root);
  return (request) => {
    const snapshot = request.place?.snapshot;
    return call(snapshot === undefined ? current : new FileCalls(kernelFs, join(root, '.snapshots', snapshot)), request);
  };
}

async function inLibrary(checkout: string, label: string): Promise<Serve> {
  const daos = (await import(pathToFileURL(join(checkout, 'dist/index.mjs')).href)) as typeof client & typeof dfs;
  const pool = await (await daos.daosInit()).poolConnect(label, { reconnect: true });
  const callsOn = async (container: client.Container, snapshot?: string): Promise<FileCalls> =>
    new FileCalls(daos.dfsPromises(await daos.dfsMount(container, snapshot === undefined ? {} : { snapshot })) as FileSystem, '/');
  const current = label === 'tank' ? await callsOn(await pool.contOpen('home', { mode: 'rw' })) : undefined;
  return async (request) => {
    if (current && !request.place) return call(current, request);
    await using container = await pool.contOpen(request.place?.container ?? 'home', { mode: current ? 'ro' : 'rw' });
    return await call(await callsOn(container, request.place?.snapshot), request);
  };
}

const [kind, path = '', label = ''] = process.argv.slice(2);
const serve = kind === 'mount' ? onMount(path) : await inLibrary(path, label);
const reply = (message: Reply): void => void process.send?.(message);
process.on('disconnect', () => process.exit());
process.on('message', (request: Request) => {
  serve(request).then(
    (result) => reply({ id: request.id, result }),
    (error: unknown) => reply({ id: request.id, error: textOf(error) }),
  );
});
console.log('ready');
