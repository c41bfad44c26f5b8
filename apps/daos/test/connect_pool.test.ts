import type { Daos, OpOptions } from '@daos/client';
import { DaosError } from '@daos/common';

import { connectPool } from '../src/session.js';

/** The resignation of a leader that receives nothing, an election, and the client's longest pause. */
const FAILOVER_MS = 14_000 + 14_000 + 3000;

it('a command outwaits the slowest failover of the pool service', async () => {
  const poolConnect = (id: string, { timeoutMs = Infinity }: OpOptions) =>
    timeoutMs > FAILOVER_MS ? Promise.resolve(id) : Promise.reject(new DaosError('NOTLEADER', 'there is no leader yet'));
  const daos = { poolConnect, systemInfo: () => ({ agentPath: '/nonexistent/daos_agent.sock' }) } as unknown as Daos;
  await expect(connectPool(daos, 'tank', 'ro', new AbortController().signal)).resolves.toBe('tank');
});
