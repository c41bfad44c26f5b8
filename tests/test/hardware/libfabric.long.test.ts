import { fileURLToPath } from 'node:url';

import { isProviderUsable } from '@daos/cart/internal';
import { until } from '@daos/gurt/testing';

import { TempSystem, runCommand } from '../../src/index.js';
import { ReplicatedLoad } from '../failures/replicated_load.js';
import { Users } from './fixture.js';

const provider = 'libfabric+tcp';
const LARGE = Buffer.alloc(3_000_000, 'moved by RMA');

(isProviderUsable(provider, 'lo') ? describe : describe.skip)("libfabric's TCP provider", () => {
  it('runs the demo', async () => {
    const directory = fileURLToPath(new URL('../../../../docs', import.meta.url));
    const result = await runCommand('local', 'daos_local', ['demo', directory, '--provider', provider], { timeoutMs: 170_000 });
    expect(result).toMatchObject({ code: 0 });
  });

  it('takes over a system from sockets, and rebuilds a killed engine under load', async () => {
    const first = await TempSystem.start({ engines: 4, targets: 1 });
    let users = await Users.of(first);
    const kv = await (await users.container('tank', 'copies', { rd_fac: '1', rd_lvl: '1' })).kvCreate({ class: 'RP_2GX' });
    for (let key = 0; key < 8; key++) await kv.put(`${key}`, LARGE);
    await users.close();
    await first.system.stop();

    const temp = await TempSystem.start({ dir: first.system.folder.dir, provider, restartsEngines: false });
    users = await Users.of(temp);
    expect((await temp.daos(['system', 'query'])).stdout).toContain(`fabric provider: ${provider}`);
    expect(await users.dmg('--json system query')).not.toContain('ofi+tcp');
    const cont = await users.container('tank', 'copies');
    const load = await ReplicatedLoad.start(cont, 4);
    await until(() => load.writes >= 50);
    process.kill(await temp.pidOfRank(3), 'SIGKILL');
    await users.dmg('pool exclude tank --ranks 3');
    await users.rebuilt(1);
    expect(await load.stop()).toEqual([]);
    await load.verifyCopies();
    await cont.objOpen(kv.oid).verify(undefined);
    for (let key = 0; key < 8; key++) expect((await cont.kvOpen(kv.oid).get(`${key}`))?.equals(LARGE)).toBe(true);
    await users.close();
    await temp.remove();
  });

  it('keeps a server with secure_fabric from starting', async () => {
    await expect(TempSystem.start({ provider, listen: '127.0.0.1' })).rejects.toThrow(/libfabric\+tcp cannot encrypt/);
  });
});
