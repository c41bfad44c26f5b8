import { inspect } from 'node:util';

import { DaosError, daosErrorFrom, isDaosError } from '@daos/common';
import { DfsError } from '@daos/dfs';
import { assert } from '@daos/gurt';

import { REMOTE } from '../api/functions/index.js';
import { errnoOf } from '../api/errno.js';
import { isPosix } from '../api/table.js';
import type { Frame } from '../wire/frame.js';
import { ARRAY_HANDLERS } from './daos/array.js';
import { CONTAINER_HANDLERS, PROPERTY_HANDLERS, SECURITY_HANDLERS } from './daos/container.js';
import { KV_HANDLERS } from './daos/kv.js';
import { LAYOUT_HANDLERS } from './daos/layout.js';
import { OBJECT_HANDLERS } from './daos/object.js';
import { POOL_HANDLERS } from './daos/pool.js';
import { SYSTEM_HANDLERS } from './daos/system.js';
import { TASK_HANDLERS } from './daos/task.js';
import { TRANSACTION_HANDLERS } from './daos/transaction.js';
import { ADMINISTRATION_HANDLERS } from './dfs/administration.js';
import { DUNS_HANDLERS } from './dfs/duns.js';
import { ENTRY_HANDLERS } from './dfs/entry.js';
import { LISTING_HANDLERS } from './dfs/listing.js';
import { MOUNT_HANDLERS } from './dfs/mount.js';
import { SYS_HANDLERS } from './dfs/sys.js';

const HANDLERS: Readonly<Record<string, (args: never, frame: Frame) => unknown>> = {
  ...SYSTEM_HANDLERS,
  ...POOL_HANDLERS,
  ...CONTAINER_HANDLERS,
  ...TRANSACTION_HANDLERS,
  ...SECURITY_HANDLERS,
  ...PROPERTY_HANDLERS,
  ...OBJECT_HANDLERS,
  ...LAYOUT_HANDLERS,
  ...KV_HANDLERS,
  ...ARRAY_HANDLERS,
  ...TASK_HANDLERS,
  ...MOUNT_HANDLERS,
  ...ENTRY_HANDLERS,
  ...LISTING_HANDLERS,
  ...ADMINISTRATION_HANDLERS,
  ...SYS_HANDLERS,
  ...DUNS_HANDLERS,
};

const FUNCTIONS = REMOTE.map(({ name, parameters }) => {
  const handler = HANDLERS[name];
  assert(handler !== undefined, `${name} has a handler`);
  return { name, handler, parameters: Object.entries(parameters) };
});

/** Runs the call of a frame and stores its status. */
export async function dispatch(frame: Frame): Promise<void> {
  const row = FUNCTIONS[frame.opcode];
  assert(row !== undefined, 'the libraries and the bridge are of one build');
  try {
    const args: Record<string, unknown> = {};
    for (const [name, parameter] of row.parameters) args[name] = parameter.read(frame);
    await row.handler(args as never, frame);
  } catch (error) {
    frame.setStatus(statusOf(row.name, daosErrorFrom(error)));
  }
}

function statusOf(name: string, error: unknown): number {
  const cause = error instanceof DfsError ? error.cause : error;
  // A C program prints only the code, which does not say where the agent was looked for, or what a class needs.
  if (isDaosError(cause, 'AGENT_COMM', 'DOMAIN')) process.stderr.write(`libdaos: ${cause.detail}\n`);
  if (error instanceof DfsError && isPosix(name)) return error.errno;
  if (!isDaosError(error)) process.stderr.write(`libdaos: ${name} failed unexpectedly: ${inspect(error)}\n`);
  const { der, status } = isDaosError(error) ? error : new DaosError('MISC');
  return isPosix(name) ? errnoOf(der) : status;
}
