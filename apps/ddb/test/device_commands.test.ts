import { OTHER, POOL, type FakeStore } from './fake_pool.js';
import { writableFake, type TestSession } from './harness.js';

let test: TestSession;
let store: FakeStore;

beforeEach(async () => {
  ({ test, store } = await writableFake());
});

describe('the commands for devices', () => {
  it('pass on what they are given, with the defaults of DAOS', async () => {
    await expect(test.run('dev_list /db')).rejects.toThrow('DER_BUSY');
    await test.run('close');
    expect(await test.run('smd_sync')).toBe(`restored the device table in /mnt/daos\nDevice: ${OTHER}, state NORMAL, targets 0 1`);
    await test.run('smd_sync /conf /db');
    expect(await test.run('dev_list /db')).toBe(`Device: ${OTHER}, state NORMAL, targets 0 1`);
    await test.run(`dev_replace /db ${OTHER} ${POOL}`);
    expect(store.calls).toEqual([
      'smdSync /mnt/daos/daos_nvme.conf /mnt/daos',
      'smdSync /conf /db',
      'devices /db',
      `deviceReplace /db ${OTHER} ${POOL}`,
    ]);
  });

  it('prov_mem tells why there is nothing to prepare', async () => {
    await expect(test.run('prov_mem /db /mnt -s 16')).rejects.toThrow(/DER_NOTSUPPORTED.*metadata in files/);
  });

  it('refuse what is missing or wrong', async () => {
    await test.run('close');
    const lines = [
      'dev_list',
      'dev_replace /db',
      `dev_replace /db ${OTHER}`,
      `dev_replace /db x ${OTHER}`,
      `dev_replace /db ${OTHER} ${OTHER}`,
    ];
    for (const line of lines) await expect(test.run(line)).rejects.toThrow('DER_INVAL');
    expect(store.calls).toEqual([]);
  });
});
