import { RankSet, versionedSystemName } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { unaryMethod } from '@daos/proto';
import { SystemEraseReq, SystemEraseResp } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../context.js';
import { localRankHandler } from '../ctl/ranks.js';
import type { UnaryHandler } from '../grpc/chain.js';

const ERASE = unaryMethod('/mgmt.MgmtSvc/SystemErase', SystemEraseReq, SystemEraseResp);
const PEER_TIMEOUT_MS = 60_000;

/**
 * Forgets the system. Storage here is not formatted anew before the end: the old database would still be in the new one's place.
 *
 * 1. Every member's storage asks for a format again. Engines have to be stopped; if one of them fails, nothing else is done.
 * 2. The other replicas of the management service are told to forget it too; one that does not answer is passed over.
 * 3. This replica closes its database, which goes with the next format.
 */
export function eraseSystem(context: ServerContext): UnaryHandler<SystemEraseReq, SystemEraseResp> {
  const { harness } = context;
  return async (_request, call) => {
    // What the leader tells another replica; administrators are sent to the leader.
    if (call.component !== 'server') return harness.changeStorage(() => forgetEverywhere(context));
    await harness.changeStorage(() => forgetLocally(context));
    return { results: [] };
  };
}

async function forgetEverywhere({ ms, hosts, log, config, transport }: ServerContext): Promise<SystemEraseResp> {
  const db = ms.requireLeader();
  const results = await hosts.onMembers('ResetFormatRanks', db.state.members, false);
  if (results.some(({ errored }) => errored)) return { results };
  log.notice('erasing the system database');
  const message = SystemEraseReq.fromPartial({ sys: versionedSystemName(config.systemName) });
  await Promise.all(
    ms.otherReplicas.map((replica) =>
      transport.call(replica, ERASE, message, { timeoutMs: PEER_TIMEOUT_MS }).catch((error: unknown) => {
        log.error(`replica ${replica} may still hold the system database: ${errorMessage(error)}`);
      }),
    ),
  );
  await ms.close();
  return { results };
}

/** On another replica than the leader. Its engines have been reset by then, unless they were no members. */
async function forgetLocally({ ms, harness }: ServerContext): Promise<void> {
  await ms.close();
  const formatted = harness.instances.filter(({ storage }) => storage.formatNeed() === 'none');
  const ranks = new RankSet(formatted.flatMap(({ rank }) => rank ?? []));
  if (ranks.size === 0) return;
  const run = localRankHandler(harness, () => undefined);
  const request = { force: true, ranks: ranks.toString(), checkMode: false };
  await run('StopRanks', request);
  await run('ResetFormatRanks', request);
}
