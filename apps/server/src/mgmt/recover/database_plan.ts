// Whether the survivors have a quorum of the system database, and which copy it continues from. No I/O.
import type { RaftHello } from '@daos/proto/raft/transport';

import { mostRecentFirst, type Copy } from '../../replica/rollback.js';
import type { SystemState } from '../../system/system_state.js';
import type { Survivor } from './survivors.js';

export interface KeptCopy {
  readonly address: string;
  readonly hello: RaftHello;
  readonly system: SystemState;
  readonly hasQuorum: boolean;
}

export type DatabasePlan = KeptCopy | { readonly obstacle: string; readonly outdated?: readonly string[] };

const ROLLED_BACK = 'copies of the system database have gone back in time: start all servers, and run `dmg system accept-rollback`';
const NO_COPY =
  'no surviving server has a readable copy of the system database: start one that has, or see `daos_server ms restore` and ' +
  '`daos_server ms recover --from-engines`';

/** The first survivor is the server that decides. */
export function planDatabase(survivors: readonly Survivor[]): DatabasePlan {
  const holders = survivors.flatMap(({ hello, system, damage }) =>
    hello?.copy && damage === '' ? { ...hello.copy, replica: hello.replica, address: hello.address, hello, system } : [],
  );
  const databases = new Set(holders.map(({ hello }) => hello.database));
  // A former port of a member can lead to another system on the same host.
  const isOwn = ({ system }: (typeof holders)[number]): boolean =>
    survivors[0]?.engines.some(({ uuid }) => system?.memberByUuid(uuid)) ?? false;
  const ownDatabases = databases.size > 1 ? new Set(holders.filter(isOwn).map(({ hello }) => hello.database)) : databases;
  if (databases.size > 1 && ownDatabases.size !== 1) {
    return { obstacle: `the servers ${holders.map(({ address }) => address).join(', ')} belong to several systems: stop the foreign ones` };
  }
  const own = holders.filter(({ hello }) => ownDatabases.has(hello.database));
  const generation = Math.max(...own.map(({ hello }) => hello.generation));
  const copies = own.filter(({ hello, voters }) => hello.generation === generation && voters.length > 0).sort(mostRecentFirst);
  const sound = copies.filter(({ state }) => state !== 'rolledBack');
  const [recent] = sound;
  if (!recent) return { obstacle: copies.length > 0 ? ROLLED_BACK : NO_COPY };
  const hasQuorum = isMajority(sound, recent);
  const outdated = copies.filter((copy) => !sound.includes(copy)).map(({ address }) => address);
  if (!hasQuorum && outdated.length > 0) {
    // Accepting a rollback needs every voter.
    if (recent.voters.every((voter) => copies.some(({ replica }) => replica === voter))) return { obstacle: ROLLED_BACK };
    return { obstacle: `${ROLLED_BACK}; if some are lost for good, stop the outdated ${outdated.join(', ')} too`, outdated };
  }
  // The copies were read at different moments, so a follower can seem to be ahead of its leader.
  const leader = hasQuorum ? sound.find(({ hello, lastTerm }) => hello.isLeader && lastTerm >= recent.lastTerm) : undefined;
  const { address, hello, system } = leader ?? recent;
  return system ? { address, hello, system, hasQuorum } : { obstacle: NO_COPY };
}

function isMajority(present: readonly Copy[], { voters }: Copy): boolean {
  return 2 * present.filter(({ replica }) => voters.includes(replica)).length > voters.length;
}
