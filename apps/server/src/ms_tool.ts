import { existsSync, mkdirSync } from 'node:fs';

import { NotReplicaError, formatEntity } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { loadServerConfig } from './config/server_config.js';
import { askConsent } from './consent.js';
import { EngineStorage } from './harness/storage.js';
import { findDbDirectory } from './replica/db_directory.js';
import {
  backUpReplica,
  createCheckedReplica,
  inspectReplica,
  recoverReplica,
  restoreReplica,
  type ReplicaReport,
} from './replica/offline_replica.js';
import { ServerLock } from './server_lock.js';
import { findConfig } from './start.js';
import { findOwnAddress } from './system/own_address.js';

interface LocalReplica {
  /** Folder that holds it. */
  readonly folder: string;
  readonly address: string;
  readonly others: readonly string[];
  readonly socketDir: string;
}

/** `daos_server ms status`. */
export function runMsStatus(context: VerbContext): Promise<VerbResult> {
  return withReplica(context, async ({ folder, address, others }) => {
    const report = await inspectReplica(folder);
    context.io.print(formatReport(report, address, others));
    return { json: { address, others, ...report } };
  });
}

/** `daos_server ms recover`. */
export function runMsRecover(context: VerbContext): Promise<VerbResult> {
  if (context.options['fromEngines'] === true) return recoverFromEngines(context);
  return withReplica(context, async ({ folder }) => {
    const { members, pools } = await inspectReplica(folder);
    await askConsent(
      context,
      `This copy of the system database (${members} members, ${pools} pools) becomes the only one; the others are discarded.`,
    );
    await recoverReplica(folder);
    context.io.print('Recovered. Start daos_server here, then on the other hosts.\n');
    context.io.print('If pool services have lost their quorum too, restore them with `dmg check`.\n');
    return { json: { members, pools } };
  });
}

function recoverFromEngines(context: VerbContext): Promise<VerbResult> {
  return withReplica(context, async ({ folder, address }) => {
    await askConsent(
      context,
      'A new system database is created; system properties and attributes are lost. No other host may have a copy.',
    );
    await createCheckedReplica(folder, address);
    context.io.print('Created. Start daos_server on all hosts, and run `dmg check start` when `dmg system query` lists every rank.\n');
    return { json: { members: 0, pools: 0 } };
  });
}

/** `daos_server ms restore`. */
export function runMsRestore(context: VerbContext): Promise<VerbResult> {
  return withReplica(context, async ({ folder, address }) => {
    const path = String(context.options['path']);
    await askConsent(context, `The system database is replaced by the snapshot in ${path}; all copies elsewhere are discarded.`);
    const { time, version } = await restoreReplica(folder, address, path);
    context.io.print(`Restored the system database of ${time}. Start daos_server here, then on the other hosts.\n`);
    context.io.print('If pools have been created, destroyed or renamed since then, run `dmg check`.\n');
    return { json: { time, version } };
  });
}

/** `daos_server ms backup`. */
export async function runMsBackup(context: VerbContext): Promise<VerbResult> {
  const path = String(context.options['path']);
  const { time, version } = await backUpReplica((await localReplica(context)).folder, path);
  context.io.print(`Saved the system database of ${time} in ${path}.\n`);
  return { json: { time, version } };
}

/** This host's replica. Refused on a host that is none. */
async function localReplica(context: VerbContext): Promise<LocalReplica> {
  const given = context.options['config'];
  const config = loadServerConfig(findConfig(typeof given === 'string' ? given : undefined));
  const mayVote = config.voterTarget !== undefined;
  const own = await findOwnAddress(config.listenHost, config.port, config.replicas, { mayVote });
  const [first, ...others] = config.engines.map((engine) => new EngineStorage(engine));
  if ((own.replica === undefined && !mayVote) || !first) throw new NotReplicaError(config.replicas);
  return {
    folder: await findDbDirectory(first, others),
    address: own.address,
    others: config.replicas.filter((replica) => replica !== own.replica),
    socketDir: config.socketDir,
  };
}

/** Runs on this host's replica. Refused while daos_server runs. */
async function withReplica(context: VerbContext, run: (replica: LocalReplica) => Promise<VerbResult>): Promise<VerbResult> {
  const replica = await localReplica(context);
  const lock = await keepServerOut(replica.socketDir);
  try {
    return await run(replica);
  } finally {
    lock?.release();
  }
}

/**
 * Takes the lock of a running server. None runs when its folder is not there and may not be made: systemd makes it for the service,
 * and removes it when that stops.
 */
async function keepServerOut(socketDir: string): Promise<ServerLock | undefined> {
  try {
    mkdirSync(socketDir, { recursive: true, mode: 0o755 });
  } catch (error) {
    if (existsSync(socketDir)) throw error;
    return undefined;
  }
  return ServerLock.take(socketDir);
}

function formatReport(report: ReplicaReport, address: string, others: readonly string[]): string {
  const { identity, voters, lastEntry, lastSnapshot, members, pools } = report;
  const { index, term, what, time } = lastEntry;
  return formatEntity('Management service replica', [
    ['Local address', address],
    ['Peers', others.join(', ') || 'none'],
    ['Database', `${identity.database}, generation ${identity.generation}`],
    ['Replica', identity.replica],
    ['Voting replicas', voters.join(', ') || 'none'],
    ['Last log entry', `${index} (term ${term}): ${what}${time === '' ? '' : `, ${time}`}`],
    ['Last snapshot', lastSnapshot ? `${lastSnapshot.folder}, ${lastSnapshot.meta.time}` : 'none'],
    ['Members, pools', `${members}, ${pools}`],
  ]);
}
