import { poolMapBuild } from '@daos/common';
import { RdbReplica } from '@daos/rdb';
import { RsvcRegistry } from '@daos/rsvc';
import { jest } from '@jest/globals';

import { serveRestores } from '../../src/ds/restore/serve.js';
import { surveyPool } from '../../src/ds/restore/survey.js';
import { POOL_RESTORE_SURVEY } from '../../src/restore_rpc.js';

afterEach(() => jest.restoreAllMocks());

async function surveyed(clue: object): Promise<unknown> {
  const replicas = [0, 1, 2].map((rank) => ({ rank, generation: 1 }));
  jest.spyOn(RdbReplica, 'exists').mockReturnValue(true);
  jest.spyOn(RdbReplica, 'glance').mockResolvedValue({ term: 3, lastTerm: 2, lastIndex: 9, replicas, ...clue } as never);
  const handlers = new Map<unknown, (request: object) => Promise<{ output: unknown }>>();
  const lease = { judge: () => undefined, history: { witnessed: [] }, divergence: {}, image: { read: () => ({}) } };
  serveRestores({
    caller: { handle: handlers.set.bind(handlers) },
    restores: { isLeading: () => false, leaderOf: () => undefined },
    services: new RsvcRegistry({ name: String, locate: String } as never),
    storage: { exists: () => false },
    lookup: () => ({ lease }),
  } as never);
  return (await handlers.get(POOL_RESTORE_SURVEY)!({ input: { pool: 'tank' } })).output;
}

it('a corrupt replica with peers is neither chosen nor destroyed: the survey names the remedy', async () => {
  const call = async () => ({ output: await surveyed({ isCorrupt: true, isRefused: true }) });
  const map = poolMapBuild({ ranks: [1], targetsPerRank: 1 });
  const system = { lookup: () => ({ map }), stopping: new AbortController(), caller: { call } };
  await expect(surveyPool(system as never, 'tank', { absentRanks: [] })).rejects.toThrow(/needs rank 1 .*corrupt.*: restart it/);
  expect(await surveyed({ isCorrupt: true })).toMatchObject({ term: 3, log: { term: 2, index: 9 } });
});
