import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { cartClient, PROTO_QUERY, type CartContext, type GroupMember, type TlsFiles } from '@daos/cart';
import { daosInit } from '@daos/client';
import { DaosError, Retry } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';

/** Where the addresses of a group come from. */
export interface AttachOptions {
  /** Folder of an attach file `GROUP.attach_info_tmp`; undefined: the agent knows. */
  readonly path?: string | undefined;
  /** Ask the agent even when CRT_ATTACH_INFO_PATH names a folder. */
  readonly useAgent?: boolean | undefined;
  /** Do not wait until all ranks of an attach file answer: it may name engines that are still starting. */
  readonly isHasty?: boolean | undefined;
}

/** So long may engines of an attach file take to start, and one of them to answer. */
const READY_TIMEOUT_MS = 120_000;
const ANSWER_TIMEOUT_MS = 60_000;
const READY_PAUSE_MS = 500;

interface Found {
  readonly members: readonly GroupMember[];
  /** What to show to engines that want certificates; undefined: what D_TLS_* say, if anything. */
  readonly tls?: TlsFiles | undefined;
}

/**
 * A context that can call all ranks of a group. DER_AGENT_COMM without an agent, DER_NONEXIST and DER_INVAL for a missing and
 * a malformed attach file, and what a rank of it that does not answer in time gives.
 */
export async function attach(group: string, { path, useAgent = false, isHasty = false }: AttachOptions): Promise<CartContext> {
  const folder = path ?? (useAgent ? undefined : process.env['CRT_ATTACH_INFO_PATH']);
  const { members, tls }: Found =
    folder === undefined ? await askAgent(group) : { members: await readAttachFile(join(folder, `${group}.attach_info_tmp`), group) };
  const context = cartClient(tls && { tls });
  context.setGroup(members);
  if (folder === undefined || isHasty) return context;
  try {
    await Promise.all(members.map(({ rank }) => untilThere(context, rank)));
    return context;
  } catch (error) {
    await context.close();
    throw error;
  }
}

/** Any answer will do. */
async function untilThere(context: CartContext, rank: number): Promise<void> {
  for (const deadline = performance.now() + READY_TIMEOUT_MS; ; await sleep(READY_PAUSE_MS)) {
    try {
      await context.call({ rank, tag: 0 }, PROTO_QUERY, { module: 0, versions: [] }, { timeoutMs: ANSWER_TIMEOUT_MS });
      return;
    } catch (error) {
      if (!Retry.isNotListening(error)) return;
      if (performance.now() > deadline) throw error;
    }
  }
}

async function askAgent(group: string): Promise<Found> {
  const daos = await daosInit({ system: group });
  try {
    const { rankUris, tls } = daos.systemInfo();
    return { members: rankUris, tls };
  } finally {
    await daos.close();
  }
}

async function readAttachFile(path: string, group: string): Promise<GroupMember[]> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new DaosError('NONEXIST', `cannot read ${path}: ${error.message}`, { cause: error });
  });
  const members: GroupMember[] = [];
  for (const [at, line] of text.split('\n').entries()) {
    const [word = '', value = ''] = line.trim().split(/\s+/);
    const rank = parseUnsigned(word);
    if (rank !== undefined && value !== '') members.push({ rank, uri: value });
    else if (word === 'name' && value !== group) throw new DaosError('INVAL', `${path}: the file is for group "${value}"`);
    else if (!['', 'name', 'size', 'all'].includes(word))
      throw new DaosError('INVAL', `${path}, line ${at + 1}: "${line}" is not a rank followed by a URI`);
  }
  if (members.length === 0) throw new DaosError('INVAL', `${path} lists no ranks`);
  return members;
}
