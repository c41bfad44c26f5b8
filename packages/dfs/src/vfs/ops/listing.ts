// Listings of directories.
import { LeaseLevel } from '@daos/client';

import { errorOfCall } from '../../error.js';
import { keyOf } from '../cache/inode_cache.js';
import type { Holder, Node } from '../cache/node.js';
import type { Context } from '../context.js';
import type { Listed } from '../types.js';

/** The entries of a directory, in pages. Those that come or go meanwhile may or may not appear. */
export async function* listDirectory(context: Context, directory: Node): AsyncGenerator<readonly Listed[]> {
  await context.ahead.listing(directory);
  const cached = await context.read('readdir', (view) => {
    const holder = view.directory(directory);
    return directory.state === 'freed' ? [] : view.isComplete(holder) ? cachedEntries(holder) : undefined;
  });
  if (cached) {
    yield cached;
    return;
  }
  await context.journal.flush(directory);
  try {
    const holder = directory.directory as Holder;
    for await (const page of context.loader.list(holder)) {
      context.ahead.listed(holder);
      yield page;
    }
  } catch (error) {
    throw errorOfCall(error, 'readdir', directory.path);
  }
}

/**
 * Reads what `stat` needs of many entries of a directory, with one RPC per target, and leases it where it can. Returns the tick after
 * which it has all been read.
 */
export async function prefetch(context: Context, holder: Holder, names: readonly Buffer[]): Promise<number> {
  const { cache, loader, streams, options } = context;
  const startedAt = cache.tick();
  const dentryOf = (name: Buffer) => holder.entries.get(keyOf(name));
  const unknown = names.filter((name) => !dentryOf(name)?.batch && !cache.isLeased(dentryOf(name)?.at ?? holder.completeAt, holder.lease));
  if (unknown.length > 0) await loader.entries(holder, unknown);
  const nodes = new Set<Node>();
  for (const name of names) {
    const node = dentryOf(name)?.node;
    if (node?.lease && !node.hasBufferedContent && !streams.has(node) && !cache.isLeased(node.contentAt, node.lease)) nodes.add(node);
  }
  if (nodes.size > 0) await loader.contents([...nodes], options.usesLeases && !options.isImmutable ? LeaseLevel.SHARED : LeaseLevel.NONE);
  return startedAt;
}

function cachedEntries({ entries }: Holder): Listed[] {
  return [...entries.values()].flatMap(({ node, name }) => (node ? [{ name, oid: node.oid, mode: node.inode.mode }] : []));
}
