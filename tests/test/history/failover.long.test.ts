import { execFile } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { Container } from '@daos/client';
import { ObjectType } from '@daos/common';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { CHUNK_BYTES, changeFiles } from './random_changes.js';
import { Site } from './site.js';

const STANDBY = 'A standby on another system';
const NIGHTLY = 'Back up every night';

function recipe(heading: string, index = 0): string {
  const sections = readFileSync(join(WORKSPACE, 'docs/operations/backup.md'), 'utf8').split(/^##+ /m);
  return [...sections.find((text) => text.startsWith(`${heading}\n`))!.matchAll(/^```sh\n(.*?)^```/gms)][index]![1]!;
}

describe('two systems', () => {
  let main: Site, spare: Site;
  const random = seededRandom(seedsOf('history/failover', 1)[0]!);
  const change = (site: Site, label = 'home') => site.using(label, (container) => changeFiles(container, random, 15));
  const holds = (site: Site, label: string) =>
    site.using(label, async (container) =>
      (await container.snapshots()).map((one) => `${one.name?.split('.')[0]} ${one.holds?.join() ?? '-'}`),
    );
  const expectEqual = async () => expect(await spare.dump('home')).toEqual(await main.dump('home'));

  /** On the host `main`. Its `ssh` only selects the agent of a system. */
  async function shell(script: string): Promise<void> {
    const prelude = `daos() { "$node" "$program" "$@"; }
      ssh() { [ $1 != -n ] || shift; local host=$1; shift; DAOS_AGENT_DRPC_DIR=\${!host} "$@"; }`;
    const hosts = { main: main.temp.system.agentDir, spare: spare.temp.system.agentDir };
    const program = join(WORKSPACE, 'apps/daos/bin/daos.mjs');
    const env = { ...process.env, ...hosts, node: process.execPath, program, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: hosts.main };
    await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', [prelude, recipe(STANDBY, 1), script].join('\n')], {
      cwd: main.temp.work,
      env,
    });
  }

  /** Between two containers of `main`. */
  async function send(from: string, to: string, flags = ''): Promise<void> {
    writeFileSync(main.path('ids'), await main.done(`container list-snap tank ${to} --ids`));
    await main.done(`container backup tank ${from} --hold ${[from, to].sort().join('-')} --since-common @ids --force -f @step`);
    await main.done(`container restore tank ${to} -f @step${flags}`);
  }

  async function seed(from: string, to: string): Promise<void> {
    await main.done(`container backup tank ${from} --hold ${from}-${to} -f @${to}`);
    await main.done(`container restore tank ${to} -f @${to}`);
  }

  beforeAll(async () => {
    [main, spare] = [await Site.of(await TempSystem.start({ targets: 2 })), await Site.of(await TempSystem.start({ targets: 2 }))];
    for (const site of [main, spare]) {
      // Times are compared exactly, and aggregation can make them earlier.
      await site.temp.dmg(['pool', 'set-prop', 'tank', 'reclaim:disabled']);
      await site.pool.contDestroy('home');
    }
    await dfsContCreate(main.pool, { label: 'home', chunkSize: CHUNK_BYTES });
    await change(main);
  });
  afterAll(() => Promise.all([main.close(), spare.close()]));

  describe('follow the manual', () => {
    it('to keep a standby, also after archives were lost', async () => {
      await shell(recipe(STANDBY));
      writeFileSync(main.path('ids'), await spare.done('container list-snap tank home --ids'));
      for (const lost of ['first', 'second']) {
        await change(main);
        await main.done(`container backup tank home --hold standby --since-common @ids -f @${lost}`);
      }
      await shell(recipe(STANDBY, 2));
      await expectEqual();
      expect(await holds(main, 'home')).toEqual(['backup standby', 'backup standby']);
      expect(await holds(spare, 'home')).toEqual(['restored standby', 'restored standby']);
    });

    it.each(['once', 'again'])('to fail over and back, %s', async (round) => {
      await main.done(`filesystem put - daos://tank/home/${round}`, 'not replicated');
      await change(main);
      const diverged = await main.dump('home');
      await shell(recipe('Fail over'));
      await change(spare);
      await expect(shell('replicate spare main')).rejects.toThrow('was modified');
      await shell(recipe('Fail back'));
      await expectEqual();
      const kept = (await main.snapshots('home')).find((name) => name?.startsWith('before-restore'));
      expect(await main.dump('home', kept)).toEqual(diverged);
      await main.done(`container destroy-snap tank home --snap ${kept}`);
      await change(spare);
      await shell(recipe('Fail back', 1));
      await expectEqual();
      expect(await holds(main, 'home')).toEqual(['restored standby', 'backup standby']);
      expect(await holds(spare, 'home')).toEqual(['backup standby', 'restored standby']);
      for (const site of [main, spare]) expect(await site.done('filesystem check tank home')).toContain('in namespace = 0');
    });

    it('to back up every night', async () => {
      await shell(recipe(NIGHTLY));
      for (let night = 0; night < 2; night++) {
        await change(main);
        await shell(`date() { echo 2030-01-0${night + 1}; }\n${recipe(NIGHTLY, 1)}`);
      }
      await shell(recipe(NIGHTLY, 2));
      expect(await main.dump('recovered')).toEqual(await main.dump('home'));
      expect((await holds(main, 'home')).slice(2)).toEqual(['backup nightly', 'backup nightly']);
    });

    it('to back up named snapshots', async () => {
      await shell(recipe('Use your own snapshots'));
      expect(await main.dump('standby')).toEqual(await main.dump('home'));
    });
  });

  it('hand back a file that has grown beyond its bound, and continue from a third copy', async () => {
    await dfsContCreate(main.pool, { label: 'a', chunkSize: CHUNK_BYTES, fileClass: 'SX' });
    await main.done('filesystem put - daos://tank/a/file', 'small');
    await seed('a', 'b');
    await main.done('container restore tank c -f @b');
    await main.using('b', async (container) => {
      await using dfs = await dfsMount(container);
      await dfs.writeFile('/file', random.bytes(10 * CHUNK_BYTES));
    });
    await send('b', 'c');
    await send('c', 'a');
    expect(await main.dump('a')).toEqual(await main.dump('b'));
  });

  it('allocate different object IDs after a failover', async () => {
    const create = (recordSize: number) => async (container: Container) => {
      const oid = container.generateOid({ hi: 0n, lo: await container.allocOids(1) }, ObjectType.MULTI_HASHED);
      await container
        .objOpen(oid)
        .update(undefined, 'd', [{ akey: 'a', type: 'array', recordSize, recxs: [{ idx: 0n, nr: 1n }], value: Buffer.alloc(recordSize) }]);
      return oid.lo;
    };
    await main.pool.contCreate({ label: 'd' });
    await seed('d', 'e');
    const ids = [await main.using('d', create(1)), await main.using('e', create(2))];
    await send('e', 'd', ' --force');
    ids.push(await main.using('d', create(3)), await main.using('e', create(4)));
    await send('d', 'e', ' --force');
    expect([new Set(ids).size, await main.dump('e')]).toEqual([4, await main.dump('d')]);
  });

  it("pass on the changes of the original's quotas, unless the increment fails", async () => {
    const limits = () =>
      main.using('g', async (container) =>
        (await container.getProps(['quota', 'total_quota'])).map(({ value }) => Number(value) / 2 ** 20),
      );
    await main.done('container create tank f --type POSIX --properties quota:1MiB');
    await seed('f', 'g');
    await main.done('container set-prop tank g total_quota:99MiB');
    await main.done('container set-prop tank f quota:50MiB');
    await main.done('filesystem put - daos://tank/f/file', 'x'.repeat(8 << 20));
    await main.done('container backup tank f --since f-g -f @cut');
    writeFileSync(main.path('cut'), readFileSync(main.path('cut')).subarray(0, 10_000));
    expect(await main.refused('container restore tank g -f @cut')).toContain('truncated');
    expect(await limits()).toEqual([1, 99]);
    for (const mib of [50, 20, 0]) {
      await main.done(`container set-prop tank f quota:${mib << 20}`);
      await send('f', 'g');
      expect(await limits()).toEqual([mib, 99]);
    }
  });

  it('show, enforce and release holds, and keep nothing of a backup that fails', async () => {
    const daily = 'daily.2030-01-01';
    await main.pool.contCreate({ label: 'h' });
    await main.done(`container create-snap tank h --snap ${daily}`);
    await main.done(`container backup tank h --snap ${daily} -f @h`);
    await main.done(`container hold-snap tank h --snap ${daily} --hold audit`);
    writeFileSync(main.path('none'), '');
    writeFileSync(main.path('ids'), 'restored.2030-01-01_000000.0123456789ab\n');
    for (const [flags, error] of [
      ['--hold a,b', 'the name of a hold'],
      ['--hold x --since x', '"x" not found'],
      ['--hold x --since-common @none', 'is empty'],
      ['--hold x --since-common @h', 'not a list of IDs'],
      ['--hold x --since-common @ids', 'no snapshot in common'],
    ]) {
      expect(await main.refused(`container backup tank h ${flags} -f @failed`)).toContain(error);
    }
    expect(await main.done('container list-snap tank h')).toMatch(/Holds *\n.*\n.* last-backup,audit *\n$/);
    const remedy = /daos (container release-snap .* audit)/.exec(await main.refused(`container destroy-snap tank h --snap ${daily}`))![1]!;
    await main.done(remedy.replace('POOL CONTAINER', 'tank h'));
    expect(await main.refused('container release-snap tank h --hold audit')).toContain('no snapshot has the hold');
    await main.done(`container destroy-snap tank h --snap ${daily}`);
  });

  // Never regenerate the samples. The increment was written by a standby of the full archive's container.
  it('still restore and list archives of version 3', async () => {
    for (const name of ['version3', 'version3_increment']) {
      copyFileSync(join(WORKSPACE, `packages/archive/test/frozen/${name}.daosarc`), main.path(name));
      await main.done(`container restore tank frozen --take-ownership -f @${name}`);
    }
    expect(await main.done('filesystem cat daos://tank/frozen/file')).toBe('two\n');
    expect(await main.done('container get-attr tank frozen daos.original_quotas')).toContain('quota:1073741824,total_quota:0');
    expect(await holds(main, 'frozen')).toEqual(['restored pair', 'restored pair']);
    expect(await main.done('container list-backup -f @version3 -f @version3_increment')).toContain('/file');
  });
});
