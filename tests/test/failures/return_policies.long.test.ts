import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type Daos, type KvObject } from '@daos/client';
import { POOL_PROPERTIES, PoolProp } from '@daos/common';
import {
  ControlClient,
  loadControlConfig,
  poolDestroy,
  poolDrain,
  poolExclude,
  poolExtend,
  poolQuery,
  poolQueryTargets,
  poolReintegrate,
  poolSetProp,
  systemStart,
  systemStop,
  targetStateName,
} from '@daos/control';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const valueOf = (name: string, text: string): bigint => POOL_PROPERTIES.parse(name, text, 'set').value as bigint;
const POLICIES = ['data_sync', 'incremental', 'no_data_sync'].flatMap((mode) =>
  ['none', 'exclude', 'rebuild', 'delay_rebuild', 'exclude;rebuild', 'exclude;delay_rebuild'].map((heal) => ({
    name: `${mode}, ${heal}`,
    mode,
    modeValue: valueOf('reintegration', mode),
    healValue: valueOf('self_heal', heal),
  })),
);
type Policy = (typeof POLICIES)[number];

const CLASSES = ['RP_2GX', 'EC_2P1G1'];
const KEYS = Array.from({ length: 24 }, (_, i) => `${i}`);
const DATA_SYNC = 0n;
const COURSE_MS = 600_000;
const COURSES = [
  { ranks: '0-3', steps: 'drain 2, drain 3, reintegrate 2' },
  { ranks: '0-3', steps: 'exclude 2, drain 3, reintegrate 2' },
  { ranks: '0-2', steps: 'exclude 2, extend 3, reintegrate 2' },
  { ranks: '0-3', steps: 'exclude 2, write, reintegrate 2, exclude 3, reintegrate 3' },
];

describe('with each value of reintegration and self_heal', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;
  let poolCount = 0;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 4, targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    await poolDestroy(admin, 'tank', { recursive: true, force: true });
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  /** A pool with a policy, and redundant objects whose keys all have one value. */
  class Subject {
    readonly label = `p${poolCount++}`;
    private value = 0;
    private readonly faults: string[] = [];

    constructor(readonly policy: Policy) {}

    async create(ranks: string): Promise<this> {
      const args = ['pool', 'create', this.label, '--scm-size=20MB', '--nvme-size=20MB', `--ranks=${ranks}`];
      expect(await temp.dmg(args)).toMatchObject({ code: 0, stderr: '' });
      await using pool = await daos.poolConnect(this.label);
      await pool.contCreate({ label: 'c', props: { rd_fac: '1', rd_lvl: '1' } });
      await this.set(PoolProp.SELF_HEAL, this.policy.healValue);
      await this.write();
      return this;
    }

    async run(step: string): Promise<void> {
      const [verb, rank = -1] = step.split(' ').map((word, i) => (i === 0 ? word : Number(word))) as [string, number?];
      const params = { ranks: [rank], force: true };
      if (verb === 'write') return this.write();
      if (verb === 'reintegrate') return this.reintegrate(rank);
      if (verb === 'extend') await poolExtend(admin, this.label, [rank]);
      else expect((await (verb === 'drain' ? poolDrain : poolExclude)(admin, this.label, params)).results).toMatchObject([{ msg: '' }]);
      await this.settled(rank, { extend: /up_in/, drain: /down_out/ }[verb] ?? /down/);
    }

    /** Returns the refusal, if any. */
    async askToReintegrate(rank: number): Promise<string> {
      return (await poolReintegrate(admin, this.label, { ranks: [rank] })).results[0]?.msg ?? '';
    }

    async reintegrate(rank: number): Promise<void> {
      expect(await this.askToReintegrate(rank)).toBe('');
      await this.settled(rank, /up_in/);
      await this.eachObject(async (kv, name) => {
        const wrong = (await kv.getMany(KEYS, 'utf8')).filter((value) => value !== `${this.value}`);
        if (wrong.length > 0) this.faults.push(`${wrong.length} wrong values of ${name} after the return of rank ${rank}`);
      });
    }

    /** Compares all shards, and returns what was found since the start. */
    async finish(): Promise<string[]> {
      if ((await temp.daos(['container', 'check', this.label, 'c'])).code !== 0) this.faults.push('its shards differ');
      await poolDestroy(admin, this.label, { recursive: true, force: true });
      return this.faults.map((fault) => `${this.policy.name}: ${fault}`);
    }

    private async write(): Promise<void> {
      const value = `${++this.value}`;
      await this.set(PoolProp.REINT_MODE, DATA_SYNC);
      await this.eachObject((kv) => Promise.all(KEYS.map((key) => kv.put(key, value))));
      await this.set(PoolProp.REINT_MODE, this.policy.modeValue);
    }

    private async eachObject(use: (kv: KvObject, name: string) => Promise<unknown>): Promise<void> {
      await using pool = await daos.poolConnect(this.label);
      await using cont = await pool.contOpen('c', { mode: 'rw' });
      for (const name of CLASSES) await use(await cont.kv(name, { class: name }), name);
    }

    private set(number: number, value: bigint): Promise<void> {
      return poolSetProp(admin, this.label, [{ number, value: { $case: 'numval', value } }]);
    }

    private settled(rank: number, state: RegExp): Promise<void> {
      return until(async () => {
        const [target] = (await poolQueryTargets(admin, this.label, { rank, targets: [0] })).infos;
        const { rebuild } = await poolQuery(admin, this.label, ['rebuild']);
        return state.test(targetStateName(target?.state ?? 0)) && rebuild?.state !== 'busy';
      }, 1000);
    }
  }

  it.each(COURSES)(
    'all shards have their data after $steps',
    async ({ ranks, steps }) => {
      const subjects: Subject[] = [];
      for (const policy of POLICIES) subjects.push(await new Subject(policy).create(ranks));
      for (const step of steps.split(', ')) await Promise.all(subjects.map((subject) => subject.run(step)));
      const faults: string[] = [];
      for (const subject of subjects) faults.push(...(await subject.finish()));
      expect(faults).toEqual([]);
    },
    COURSE_MS,
  );

  it('a rank that has lost the storage of the pool does not return empty', async () => {
    const subjects: Subject[] = [];
    for (const policy of POLICIES.filter(({ name }) => name.endsWith(', none'))) subjects.push(await new Subject(policy).create('0-3'));
    for (const subject of subjects) await subject.run('exclude 3');
    await systemStop(admin, { ranks: '3' });
    for (const { label } of subjects) {
      const { uuid } = await poolQuery(admin, label, []);
      for (const tier of ['scm', 'data']) await rm(join(temp.storageOf(3), tier, uuid), { recursive: true });
    }
    await systemStart(admin, { ranks: '3' });
    await until(async () => (await subjects[0]?.askToReintegrate(3)) === '', 1000);
    await Promise.all(subjects.map((subject) => subject.reintegrate(3)));
    expect((await Promise.all(subjects.map((subject) => subject.finish()))).flat()).toEqual([]);
  });
});
