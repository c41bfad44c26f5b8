// One server's part of a recovery: it reports what its storage holds.
import { isDaosError, pause } from '@daos/common';
import { Sentinel } from '@daos/control';
import { encodeMessage } from '@daos/proto';
import { StorageSurveyResp, type StorageSurveyReq, type StorageSurveyResp_Engine } from '@daos/proto/mgmt/recover';
import { RaftHello } from '@daos/proto/raft/transport';

import type { ServerContext } from '../../context.js';
import type { EngineInstance } from '../../harness/instance.js';
import { memberAddresses } from '../../replica/server_directory.js';
import { PoolReader } from './pool_reader.js';

/** A server that takes longer says so, because one that does not reply counts as lost. The reading goes on, and its result is kept. */
const READ_MS_MAX = 5_000;
const UPTIME_MS_MAX = 0xffff_ffff;

const readers = new WeakMap<EngineInstance, { readonly uuid: string; readonly reader: PoolReader }>();

/** The failure of a request that has to be repeated, for which `isUnavailable` holds. */
export function notYet(reason: string): Error {
  return new Error(`${Sentinel.RAFT_UNAVAILABLE}: ${reason}`);
}

/** Changes nothing. Fails as unavailable until the server has looked at its storage. */
export async function storageSurvey({ ms, harness, config }: ServerContext, request: StorageSurveyReq): Promise<StorageSurveyResp> {
  const { host, ownAddress } = ms;
  const hello = host && { ...host.peers.introduction(), isLeader: host.replica?.isLeader ?? false };
  const first = harness.instance(0);
  const isUnread = hello && !hello.isDamaged && (hello.replica === '' || (hello.database !== '' && !hello.copy));
  if (isUnread && first?.uuid !== undefined && first.state !== 'AwaitFormat' && first.lastError === '') {
    throw notYet(`${ownAddress} is opening its copy of the system database`);
  }
  const state = hello?.isDamaged ? undefined : host?.replica?.latestState;
  const members = memberAddresses(host?.replica, { replicas: config.replicas, ownAddress });
  const engines = Promise.all(harness.instances.map((instance) => surveyEngine(instance, request.pools)));
  return StorageSurveyResp.fromPartial({
    address: ownAddress,
    uptimeMs: Math.min(Math.round(process.uptime() * 1000), UPTIME_MS_MAX),
    peers: [...new Set([...ms.otherReplicas, ...members, ...(host?.directory?.servers ?? [])])],
    ...(hello && { replica: Buffer.from(encodeMessage(RaftHello, hello)) }),
    ...(state && { system: Buffer.from(JSON.stringify(state.snapshot())) }),
    damage: host?.damage ?? (isUnread ? (first?.lastError ?? '') : ''),
    engines: (await inTime(engines, ownAddress)).flat(),
  });
}

async function inTime<T>(reading: Promise<T>, address: string): Promise<T> {
  const over = new AbortController();
  const late = pause(READ_MS_MAX, over.signal).then(() =>
    Promise.reject(notYet(`${address} is reading its pools; stop it if its disk hangs`)),
  );
  try {
    return await Promise.race([reading, late]);
  } catch (error) {
    throw isDaosError(error, 'AGAIN') ? notYet(error.detail) : error;
  } finally {
    over.abort();
  }
}

async function surveyEngine(instance: EngineInstance, wanted: readonly string[]): Promise<StorageSurveyResp_Engine[]> {
  const { uuid, rank, state, storage } = instance;
  if (uuid === undefined || rank === undefined || state === 'AwaitFormat') return [];
  if (wanted.length === 0) return [{ uuid, rank, pools: [] }];
  const known = readers.get(instance);
  const reader = known?.uuid === uuid ? known.reader : new PoolReader(storage.mount, rank);
  readers.set(instance, { uuid, reader });
  return [{ uuid, rank, pools: await reader.read(wanted) }];
}
