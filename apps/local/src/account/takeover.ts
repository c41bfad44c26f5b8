import { poolList, type ControlClient } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { reachAgent } from '../administrator.js';
import type { SystemFolder } from '../folder.js';
import { POOL_LABEL } from '../storage/defaults.js';
import { describeAccount, isSameAccount, ownAccount, type Account } from './account.js';
import { unlessRefused } from './acting.js';
import { handOverContent } from './content.js';
import { checkIdIsFree, findFormerOwner } from './former_owner.js';
import { handOverNames } from './names.js';
import { readOwnerRecord, writeOwnerRecord, type OwnerRecord } from './owner_record.js';

/** A write to the system database waits while its disk is full. */
const FIRST_RECORD_TIMEOUT_MS = 10_000;

export interface TakeoverContext {
  readonly folder: SystemFolder;
  readonly client: ControlClient;
  readonly signal: AbortSignal;
  readonly onStep: (step: string) => void;
}

/**
 * Makes the account of this process the owner of a system that no client uses yet.
 *
 * 1. The handover is recorded before anything changes.
 * 2. Pools and containers get the new names, by the rights of the former account.
 * 3. Files, keys and bucket settings follow, by the rights of the new one. Then the handover leaves the record.
 *
 * Each step is idempotent, so the next start completes an interrupted handover, under whichever account.
 */
export async function takeOver(context: TakeoverContext): Promise<void> {
  const { folder, client, signal, onStep } = context;
  const [own, stored] = await Promise.all([ownAccount(), readOwnerRecord(client)]);
  if (stored?.handovers.length === 0 && isSameAccount(stored.owner, own)) return;
  await using daos = await reachAgent(folder.runDir, signal);
  const { pools } = await poolList(client, { noQuery: true });
  const record =
    stored ??
    (await firstRecord(
      context,
      own,
      pools.some(({ label }) => label === POOL_LABEL),
    ));
  if (!record) return;
  if (!isSameAccount(record.owner, own)) {
    await checkIdIsFree(folder, record.handovers.find(({ hasNames }) => !hasNames)?.from ?? record.owner, own);
    record.handovers.push({ from: record.owner, to: own, hasNames: false });
    record.owner = own;
    await writeOwnerRecord(client, record);
  }
  for (const handover of record.handovers) {
    onStep(`taking the system over from ${describeAccount(handover.from)}`);
    if (handover.hasNames) continue;
    for (const { uuid } of pools) await handOverNames(folder, client, uuid, handover);
    handover.hasNames = true;
    await writeOwnerRecord(client, record);
  }
  for (const handover of record.handovers) {
    const failed: string[] = [];
    for (const { uuid } of pools) {
      await using pool = await unlessRefused(daos.poolConnect(uuid, { mode: 'ro', signal }));
      if (pool) failed.push(...(await handOverContent(pool, { ...handover, to: own, signal, onStep })));
    }
    handover.containers = failed;
    await writeOwnerRecord(client, { ...record, handovers: record.handovers.filter(({ containers }) => containers?.length !== 0) });
  }
}

/** Undefined if that fails: a system of an earlier release must still start with a full disk or a damaged container. */
async function firstRecord(
  { folder, client, signal, onStep }: TakeoverContext,
  own: Account,
  hasPool: boolean,
): Promise<OwnerRecord | undefined> {
  try {
    const record: OwnerRecord = { version: 1, owner: hasPool ? await findFormerOwner(folder, client, own) : own, handovers: [] };
    await writeOwnerRecord(client, record, { timeoutMs: FIRST_RECORD_TIMEOUT_MS });
    return record;
  } catch (error) {
    signal.throwIfAborted();
    onStep(`WARNING: the owner of the system was not recorded; the next start tries again: ${errorMessage(error)}`);
    return undefined;
  }
}
