import { stat } from 'node:fs/promises';
import { addAbortSignal } from 'node:stream';

import { commonSnapshot, idInName } from '@daos/archive/internal';
import type { Container } from '@daos/client';
import type { Epoch } from '@daos/common';
import { UsageError, type VerbContext } from '@daos/control/cli';
import { encodeByteText } from '@daos/gurt';

import { STANDARD_STREAM } from '../../archive/archive_file.js';
import { openInput, standardInput } from '../../archive/streams.js';
import { findSnapshot } from '../at_snapshot.js';

/** Enough for 100,000 snapshots. */
const IDS_BYTES_MAX = 4 * 1024 * 1024;

/** The snapshot that `--since` or `--since-common` selects; undefined for a full backup. */
export async function findBase({ options, signal }: VerbContext, container: Container): Promise<Epoch | undefined> {
  const { since, sinceCommon } = options as { since?: string; sinceCommon?: string };
  if (sinceCommon !== undefined) {
    if (since !== undefined) throw new UsageError('--since cannot be combined with --since-common');
    const ids = await readIds(sinceCommon, signal);
    const common = commonSnapshot(container.uuid, await container.snapshots({ signal }), ids);
    if (common) return common.epoch;
    throw new Error('the two containers have no snapshot in common; begin again with a full backup');
  }
  if (since === undefined) return undefined;
  const all = await container.snapshots({ signal });
  const found =
    all.find(({ name }) => name === since) ??
    all.findLast(({ holds }) => holds?.includes(since)) ??
    commonSnapshot(container.uuid, all, [idInName(since) ?? since]);
  return found?.epoch ?? findSnapshot(container, since, signal);
}

async function readIds(path: string, signal: AbortSignal): Promise<string[]> {
  const stream = path === STANDARD_STREAM ? standardInput() : await openInput(encodeByteText(path), await stat(encodeByteText(path)));
  const refuse = (fault: string): Error =>
    new Error(`the input of --since-common ${fault}; expected the output of: daos container list-snap --ids`);
  let text = '';
  for await (const chunk of addAbortSignal(signal, stream) as AsyncIterable<Buffer>) {
    text += chunk.toString('latin1');
    if (text.length > IDS_BYTES_MAX) throw refuse('is too long');
  }
  const ids = text.split(/\s+/).filter((word) => word !== '');
  if (ids.length === 0) throw refuse('is empty');
  if (ids.some((id) => idInName(id) !== id)) throw refuse('is not a list of IDs');
  return ids;
}
