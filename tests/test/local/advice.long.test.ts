import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type Daos } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { HAS_LOOP_DEVICES } from '@daos/gurt/testing';

import { WORKSPACE } from '../../src/commands.js';
import { LocalService } from '../../src/local/local_service.js';
import { releaseBelow, runTool } from '../../src/thrash/system/host.js';
import { Programs } from '../../src/thrash/system/programs.js';

const TIMEOUT_MS = 600_000;
const ADVICE_MS_MAX = 400_000;
const START_MS = 15_000;
const POOLS = ['tank', 'annex'];
const OBJECTS = 12;

const filesBelow = (dir: string, name: RegExp): string[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true }).flatMap((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() && name.test(path) ? path : [];
  });

function damage(dir: string, name: RegExp, how: (path: string) => void): void {
  const found = filesBelow(dir, name);
  expect(found).not.toEqual([]);
  for (const path of found) how(path);
}

const overwrite = (path: string): void => writeFileSync(path, Buffer.alloc(16_384, 'y'), { flag: 'r+' });

function exchange(disk: string, next?: string): void {
  renameSync(disk, `${disk}.away`);
  if (next === undefined) mkdirSync(disk);
  else renameSync(next, disk);
}

/** What can be wrong with a disk at a start. */
const STATES: Record<string, (disk: string) => void> = {
  empty: (disk) => exchange(disk),
  outdated: (disk) => exchange(disk, `${disk}.old`),
  'without a label': (disk) => overwrite(join(disk, 'daos_disk.json')),
  'with a damaged superblock': (disk) => damage(disk, /scm\/superblock$/, overwrite),
  'without its data files': (disk) => damage(disk, /vos-0\.data$/, rmSync),
  'with damaged services': (disk) => damage(disk, /\/rdb-pool(-log\.\d)?$|\/control_raft\/.*(?<!lock)$/, overwrite),
  ...(HAS_LOOP_DEVICES && { 'read-only': (disk: string) => void runTool('mount', '--bind', '-o', 'ro', disk, disk) }),
};
const NAMES = Object.keys(STATES);

interface Stored {
  readonly pool: string;
  readonly oid: ObjectId;
  readonly value: Buffer;
  readonly disks: readonly string[];
}

/** A system with two pools, and an owner who does only what `status` and its commands print. */
class Host {
  readonly root = mkdtempSync(join(tmpdir(), 'daos-advice-'));
  readonly service = new LocalService(join(this.root, 'system'));
  readonly log: string[] = [];
  private readonly programs: Programs;

  constructor() {
    const at = (name: string): string => join(this.service.dir, name);
    this.programs = new Programs(WORKSPACE, { runDir: at('run'), logDir: at('log'), controlConfig: at('daos_control.yml') });
  }

  async create(count: number): Promise<void> {
    const disks = Array.from({ length: count }, () => `--disk=${this.newDisk()}`);
    await this.service.start([...disks, '--size=200MB']);
    await this.programs.run('dmg pool create annex --scm-size=48MiB --nvme-size=100MiB');
  }

  /** By slot. */
  get disks(): { path: string; rank: number }[] {
    const { places, membership } = JSON.parse(readFileSync(join(this.service.dir, 'disks.json'), 'utf8'));
    return places.flatMap((place: { path: string } | null, slot: number) =>
      place ? { path: place.path, rank: membership.members[slot].rank } : [],
    );
  }

  async write(label: string): Promise<Stored[]> {
    await using daos = await this.connect();
    const { disks } = this;
    const stored: Stored[] = [];
    for (const name of POOLS) {
      const pool = await daos.poolConnect(name, { mode: 'rw' });
      await pool.contCreate({ label, props: { rd_fac: '1' } });
      const container = await pool.contOpen(label, { mode: 'rw' });
      for (let i = 0; i < OBJECTS; i++) {
        const [kv, value] = [await container.kvCreate({ class: 'RP_2G1' }), randomBytes(20_000)];
        await kv.put('key', value);
        const ranks = container
          .objOpen(kv.oid)
          .layout()
          .groups.flat()
          .map(({ rank }) => rank);
        stored.push({ pool: name, oid: kv.oid, value, disks: disks.flatMap(({ path, rank }) => (ranks.includes(rank) ? path : [])) });
      }
    }
    return stored;
  }

  /** The objects that read otherwise. Then it destroys the containers. */
  async compare(label: string, stored: readonly Stored[]): Promise<Stored[]> {
    await using daos = await this.connect();
    const wrong: Stored[] = [];
    for (const name of POOLS) {
      const pool = await daos.poolConnect(name, { mode: 'rw' });
      const container = await pool.contOpen(label);
      for (const one of stored.filter((each) => each.pool === name))
        if (!one.value.equals((await container.kvOpen(one.oid).get('key')) ?? Buffer.of())) wrong.push(one);
      await container.close();
      await pool.contDestroy(label, { force: true });
    }
    return wrong;
  }

  async followAdvice(): Promise<void> {
    for (const endMs = performance.now() + ADVICE_MS_MAX; ; await sleep(1000)) {
      const status = await this.service.status();
      if (status.code === 0 && status.next === null && status.failures_tolerated === 0 && (await this.isRedundant())) return;
      this.log.push(`${status.disks.map(({ path, state }) => `${basename(path)} ${state}`).join(', ')}: ${status.next}`);
      if (performance.now() > endMs) throw new Error(`the advice does not end:\n${[...new Set(this.log)].join('\n')}`);
      const [commands = '', comment = ''] = status.next?.split('  # ') ?? [];
      for (const command of commands.split(' && ').filter(Boolean))
        await this.run(command.replace(/ NEW\b/, () => ` ${this.newDisk()}`).split(' '), comment).catch((error: unknown) =>
          this.log.push(String(error)),
        );
    }
  }

  /** Finds at once what a scheduled scrub would find during a later case. Its result shows in `status`. */
  async scrub(): Promise<void> {
    await this.programs.run('dmg pool scrub --wait tank').catch((error: unknown) => this.log.push(String(error)));
  }

  async remove(): Promise<void> {
    await this.service.kill();
    releaseBelow(this.root);
    rmSync(this.root, { recursive: true });
  }

  /** These directories are on one device, so `status` tolerates no failure in any case. */
  private async isRedundant(): Promise<boolean> {
    const reports = await Promise.all(POOLS.map(async (pool) => String(await this.programs.run(`dmg pool query ${pool}`))));
    return reports.every((report) => /disabled=0.*Data redundancy: normal/s.test(report));
  }

  private async run(words: string[], comment: string): Promise<void> {
    if (comment.includes('mounting a new disk there')) this.mountNew(words[3]!);
    else if (comment.includes('mounting')) throw new Error('the other disks are gone for good');
    // A start may wait for the next command.
    if (words[1] === 'start' && words[0] === 'daos_local') await Promise.race([this.service.start(words.slice(4)), sleep(START_MS)]);
    else
      await this.programs.run(words[0] === 'dmg' ? words.toSpliced(1, 2) : words).catch((error: unknown) => {
        const [, next] = / run: (daos container check .*)/.exec(String(error)) ?? [];
        if (next === undefined) throw error;
        return this.programs.run(next);
      });
  }

  private mountNew(disk: string): void {
    spawnSync('umount', ['--lazy', disk]);
    renameSync(disk, `${this.newDisk()}/old`);
    mkdirSync(disk);
  }

  private newDisk(): string {
    return mkdtempSync(join(this.root, 'disk'));
  }

  private connect(): Promise<Daos> {
    return daosInit({ agentDir: join(this.service.dir, 'run') });
  }
}

const singles = NAMES.map((name) => [name]);
const pairs = NAMES.flatMap((first, index) => NAMES.slice(index).map((second) => [first, second]));

describe.each([
  [2, singles],
  [3, [...singles, ...pairs]],
])('the advice of status for %i disks', (count, cases) => {
  let host: Host | undefined;
  let isHealthy = false;
  afterAll(() => host?.remove());

  // Each case begins where the last has ended, and at the next disk.
  it.each(cases.map((states, index) => [states.join(' and one '), states, index] as const))(
    'restores the system and all surviving data with one %s',
    async (_, states, index) => {
      if (!host || !isHealthy) {
        await host?.remove();
        await (host = new Host()).create(count);
      }
      [isHealthy, host.log.length] = [false, 0];
      const paths = host.disks.map(({ path }) => path);
      const struck = states.map((_state, i) => paths[(index + i) % count]!);
      if (states.includes('outdated')) {
        await host.service.stop();
        for (const disk of struck) cpSync(disk, `${disk}.old`, { recursive: true });
        await host.followAdvice();
      }
      const stored = await host.write(`case${index}`);
      await host.service.stop();
      for (const [i, state] of states.entries()) STATES[state]!(struck[i]!);
      await host.followAdvice();
      const lost = struck.filter((_disk, i) => states[i] !== 'with damaged services');
      const surviving = stored.filter(({ disks }) => disks.some((disk) => !lost.includes(disk)));
      expect([surviving.length > 0, await host.compare(`case${index}`, surviving), host.disks.length]).toEqual([true, [], count]);
      await host.scrub();
      await host.followAdvice();
      for (const path of struck.flatMap((disk) => [`${disk}.old`, `${disk}.away`]).filter(existsSync)) rmSync(path, { recursive: true });
      isHealthy = true;
    },
    TIMEOUT_MS,
  );
});
