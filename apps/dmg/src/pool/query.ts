import {
  formatPoolQuery,
  memberStateBit,
  poolInfoJson,
  poolQuery,
  systemQuery,
  type ControlClient,
  type PoolInfo,
  type PoolQueryPart,
} from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { SetupFailure, failAs, poolArgument, withControl } from '../session.js';
import { watchRebuild } from './watch.js';

const NOTES_TIMEOUT_MS = 5_000;

/** `dmg pool query`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const parts = wantedParts(context);
  let pool: PoolInfo;
  let storageNotes = '';
  try {
    pool = await withControl(context, async (client) => {
      if (context.options.watch === true) await watchRebuild(context.io, client, id, context.signal);
      const found = await poolQuery(client, id, parts, { health: true });
      // nobody waits for it, or misses it
      if (!context.json) storageNotes = await notesOnStorage(client, id).catch(() => '');
      return found;
    });
  } catch (error) {
    // DAOS leaves the context out of JSON output here, on stderr too.
    if (context.json && !(error instanceof SetupFailure)) throw error;
    return failAs('pool query failed')(error);
  }
  context.io.print(formatPoolQuery(pool) + (parts.includes('self_heal_policy') ? selfHealNotes(pool) : '') + storageNotes);
  return { json: poolInfoJson(pool) };
}

/** Ranks of a pool that run, but whose file systems are full. */
async function notesOnStorage(client: ControlClient, id: string): Promise<string> {
  const { members } = await systemQuery(client, { stateMask: memberStateBit('Joined') }, { timeoutMs: NOTES_TIMEOUT_MS });
  const explained = members.filter(({ info }) => info !== '');
  if (explained.length === 0) return '';
  const { enabledRanks, disabledRanks } = await poolQuery(client, id, ['enabled_engines', 'disabled_engines']);
  return explained
    .filter(({ rank }) => enabledRanks?.has(rank) || disabledRanks?.has(rank))
    .map(({ rank, info }) => `- Rank ${rank} ${info}\n`)
    .join('');
}

function wantedParts(context: VerbContext): PoolQueryPart[] {
  const { healthOnly, showEnabled, selfHealCheck } = context.options;
  const parts: PoolQueryPart[] = ['rebuild', 'disabled_engines'];
  if (healthOnly === true) parts.push('dead_engines');
  else parts.push('space');
  if (showEnabled === true) parts.push('enabled_engines');
  if (selfHealCheck !== false) parts.push('self_heal_policy');
  return parts;
}

/** Tells which self-healing does not happen, and by whose policy. */
function selfHealNotes(pool: PoolInfo): string {
  if (pool.selfHealPolicy === '' || pool.sysSelfHealPolicy === undefined || pool.sysSelfHealPolicy === '') return '';
  const own = pool.selfHealPolicy.split(';');
  const system = pool.sysSelfHealPolicy.split(';');
  const notes: string[] = [];
  for (const [flag, ownNames] of [
    ['exclude', ['exclude']],
    ['rebuild', ['rebuild', 'delay_rebuild']],
  ] as const) {
    const by = [...(system.includes(`pool_${flag}`) ? [] : ['system']), ...(ownNames.some((name) => own.includes(name)) ? [] : ['pool'])];
    if (by.length > 0) notes.push(`${flag} disabled on pool due to [${by.join(' ')}] ${by.length === 1 ? 'policy' : 'policies'}\n`);
  }
  return notes.join('');
}
