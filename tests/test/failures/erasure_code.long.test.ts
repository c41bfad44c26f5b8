import { daosInit, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, poolQuery, systemStop } from '@daos/control';
import { dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const ENGINES = 4;
const FILES = 16;
const KEYS = 20;
const FILE_BYTES_MAX = 3 * 1024 * 1024;
const PIECE_BYTES_MAX = 100_000;
/** Long ones are split. */
const valueOf = (key: number): string => `value ${key}`.repeat(key % 2 === 0 ? 5000 : 1);

describe('files with erasure code', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;

  beforeAll(async () => {
    // a rank that was killed leaves the system at once, and the pool a second later
    temp = await TempSystem.start({ engines: ENGINES, targets: 1, engineEnv: { CRT_EVENT_DELAY: '1' } });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  it('outlive an engine that is lost for good, and then another one', async () => {
    const props = '--properties=rd_fac:1,rd_lvl:rank,ec_cell_sz:64KiB';
    const made = await temp.daos(['container', 'create', 'tank', 'large', '--type=POSIX', props, '--file-oclass=EC_2P1GX']);
    expect(made).toMatchObject({ code: 0, stderr: '' });
    const pool = await daos.poolConnect('tank');
    const cont = await pool.contOpen('large', { mode: 'rw' });
    const dfs = await dfsMount(cont);
    const random = seededRandom(1);
    const numbers = await cont.kvCreate({ class: 'EC_2P1G1' });
    for (let i = 0; i < KEYS; i++) await numbers.put(`${i}`, Buffer.from(valueOf(i)));
    // folders can have such a class, too
    await dfs.mkdir('/folder', { class: 'EC_2P1G1' });
    await dfs.writeFile('/folder/old', Buffer.from('text'));
    await dfs.rename('/folder/old', '/folder/new');
    const files = Array.from({ length: FILES }, (_, i) => ({
      path: `/file ${i}`,
      bytes: Buffer.from(random.bytes(1 + random.below(i % 2 === 0 ? 1000 : FILE_BYTES_MAX))),
    }));
    const sparse = await dfs.open('/sparse', { create: true, access: 'rw' });
    const chunk = BigInt(sparse.chunkSize);
    // whole stripes, and a few bytes that are not encoded
    await sparse.write(Buffer.alloc(sparse.chunkSize, 'x'), 2n * chunk);
    await sparse.write(Buffer.from('end'), 1000n * chunk);
    const expectFiles = async (): Promise<void> => {
      const found = [await sparse.seek('data', 0), await sparse.seek('hole', 2n * chunk), await sparse.seek('data', 3n * chunk)];
      expect(found).toEqual([2n * chunk, 3n * chunk, 1000n * chunk]);
      for (let i = 0; i < KEYS; i += 5) expect(Buffer.from((await numbers.get(`${i}`)) ?? []).toString()).toBe(valueOf(i));
      expect((await dfs.readFile('/folder/new')).toString()).toBe('text');
      for (const { path, bytes } of files)
        expect({ path, isEqual: bytes.equals(await dfs.readFile(path)) }).toEqual({ path, isEqual: true });
    };
    /** Here and there something else is written. */
    const change = async (): Promise<void> => {
      for (const { path, bytes } of files) {
        const at = random.below(bytes.length);
        const piece = random.bytes(1 + random.below(Math.min(PIECE_BYTES_MAX, bytes.length - at)));
        const file = await dfs.open(path, { access: 'rw' });
        await file.write(piece, at);
        await file.close();
        bytes.set(piece, at);
      }
    };
    for (const { path, bytes } of files) await dfs.writeFile(path, bytes);
    expect((await temp.daos(['filesystem', 'get-attr', '--dfs-path=/file 1', 'tank', 'large'])).stdout).toContain(
      'Object Class = EC_2P1G1',
    );
    await change();

    await systemStop(admin, { ranks: '3', force: true });
    await change();
    await expectFiles();
    await until(async () => {
      const { rebuild, disabledRanks, serviceRanks } = await poolQuery(admin, 'tank', ['rebuild', 'disabled_engines']);
      // the pool's metadata, too, need their replica back before the next one is lost
      return rebuild?.derivedState === 'done' && !rebuild.degraded && `${disabledRanks}` === '3' && !serviceRanks.includes(3);
    }, 200);
    await change();
    await expectFiles();

    await systemStop(admin, { ranks: '1', force: true });
    await expectFiles();
    await dfs.umount();
    // the metadata may have to elect a leader first, which `daos.close` does not wait for
    await pool.close();
  }, 180_000);
});
