import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DaosError, uuidGenerate } from '@daos/common';
import { until } from '@daos/gurt/testing';
import { RDB_ROOT, RdbReplica, rdbStringKey } from '@daos/rdb';
import { RsvcRegistry, type RsvcLeader, type RsvcService } from '@daos/rsvc';

/** The limit of the test is that of the wait. */
/** Counts how often it leads; fails as told. */
class Counter implements RsvcLeader {
  readonly log: string[] = [];
  failure: DaosError | undefined;

  constructor(private readonly service: () => RsvcService<Counter>) {}

  async stepUp(term: number): Promise<'up' | 'empty'> {
    const { failure } = this;
    this.failure = undefined;
    if (failure) throw failure;
    const tx = await this.service().rdb.begin(term);
    this.log.push('up');
    return tx.exists(RDB_ROOT) ? 'up' : 'empty';
  }

  async drain(): Promise<void> {
    this.log.push('drain');
  }

  async stepDown(): Promise<void> {
    this.log.push('down');
  }

  async bootstrap(): Promise<void> {
    const tx = await this.service().rdb.begin();
    tx.createRoot();
    tx.update(RDB_ROOT, rdbStringKey('x'), Buffer.of(1));
    await tx.commit();
  }
}

describe('services of a rank', () => {
  const dir = mkdtempSync(join(tmpdir(), 'rsvc-'));
  const make = () =>
    new RsvcRegistry<Counter>({
      name: (id) => `counter ${id}`,
      locate: (id) => join(dir, id),
      leader: (_id, service) => new Counter(service),
    });
  let registry = make();
  const id = uuidGenerate();

  afterAll(async () => {
    await registry.stopAll();
    rmSync(dir, { recursive: true });
  });

  it('starts nothing where there is no database: DER_NOTREPLICA', async () => {
    await expect(registry.start(id)).rejects.toMatchObject({ der: 'NOTREPLICA' });
    expect(() => registry.lookup(id)).toThrow(expect.objectContaining({ der: 'NOTREPLICA' }));
  });

  it('is empty until its bootstrap is committed', async () => {
    await registry.create(id, 4);
    const service = registry.lookup(id);
    expect(service.state).toBe('up empty');
    await expect(service.serve(() => 0)).rejects.toMatchObject({
      der: 'NOTLEADER',
      hint: { rank: 4, term: 1 },
    });
    await service.bootstrap((leader) => leader.bootstrap());
    expect(await service.serve(() => 'served')).toBe('served');
  });

  it('gives DER_ALREADY on a second start, DER_STALE to a caller of an older term', async () => {
    await expect(registry.create(id, 4)).rejects.toMatchObject({ der: 'ALREADY' });
    await expect(registry.start(id, { callerTerm: 0 })).rejects.toMatchObject({ der: 'STALE' });
    await expect(registry.stop(id, { callerTerm: 0 })).rejects.toMatchObject({ der: 'STALE' });
  });

  it('waits in step-down for what is being served, then leads again', async () => {
    const service = registry.lookup(id);
    let release: (() => void) | undefined;
    const served = service.serve(() => new Promise<void>((resolve) => (release = resolve)));
    service.rdb.resign(service.rdb.term);
    await until(() => service.leader.log.includes('drain'));
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(service.state).toBe('stepping down');
    expect(service.leader.log).toEqual(['up', 'up', 'drain']);
    await expect(service.serve(() => 0)).rejects.toMatchObject({ der: 'NOTLEADER' });
    release?.();
    await served;
    await until(() => service.state === 'up');
    expect(service.leader.log).toEqual(['up', 'up', 'drain', 'down', 'up']);
  });

  it('steps up again after a step-up that failed', async () => {
    const service = registry.lookup(id);
    service.leader.failure = new DaosError('GRPVER');
    const downs = service.leader.log.filter((what) => what === 'down').length;
    service.rdb.resign(service.rdb.term);
    await until(() => service.leader.failure === undefined);
    await until(() => service.state === 'up');
    // the failed one says nothing
    expect(service.leader.log.slice(-2)).toEqual(['down', 'up']);
    expect(service.leader.log.filter((what) => what === 'down')).toHaveLength(downs + 1);
  });

  it('stops a replica whose metadata is of an unknown version and says NOTLEADER afterwards', async () => {
    const service = registry.lookup(id);
    service.leader.failure = new DaosError('DF_INCOMPT');
    service.rdb.resign(service.rdb.term);
    const refusal = (): unknown => {
      try {
        return void registry.lookup(id);
      } catch (error) {
        return error;
      }
    };
    await until(() => refusal() !== undefined);
    expect(refusal()).toMatchObject({ der: 'NOTLEADER', message: expect.stringContaining('is not running') as string });
  });

  it('starts an existing database on create, and one whose creation was cut short anew', async () => {
    registry = make();
    await registry.create(id, 4);
    expect(registry.lookup(id).state).toBe('up');
    const half = uuidGenerate();
    await (await import('node:fs/promises')).writeFile(join(dir, half), '');
    expect(await registry.logEnd(half)).toBeUndefined();
    await registry.create(half, 4);
    expect(registry.lookup(half).state).toBe('up empty');
  });

  it('removes the database on stop with destroy; stopping what is not there is no error', async () => {
    await registry.stop(id, { destroy: true });
    expect(RdbReplica.exists(join(dir, id))).toBe(false);
    await registry.stop(id, { destroy: true });
    expect(() => registry.lookup(id)).toThrow(expect.objectContaining({ der: 'NOTREPLICA' }));
  });

  it('replaces what a rank held before by a replica of a later generation; an order for the older one leaves it alone', async () => {
    const moved = uuidGenerate();
    await registry.create(moved, 4);
    await registry.create(moved, 4, { generation: 3, replicas: [] });
    expect(registry.lookup(moved).rdb.self).toEqual({ rank: 4, generation: 3 });
    await registry.stop(moved, { destroy: true, generation: 1 });
    expect(registry.lookup(moved).rdb.self.generation).toBe(3);
    await registry.stop(moved);
    await registry.stop(moved, { destroy: true, generation: 1 });
    expect(RdbReplica.exists(join(dir, moved))).toBe(true);
    await registry.stop(moved, { destroy: true, generation: 3 });
    expect(RdbReplica.exists(join(dir, moved))).toBe(false);
  });

  it('starts what exists when a service is created once more, whatever generation it would have got', async () => {
    const twice = uuidGenerate();
    expect(await registry.create(twice, 4, { generation: 2, replicas: [{ rank: 4, generation: 2 }] })).toBe(true);
    await registry.lookup(twice).bootstrap((leader) => leader.bootstrap());
    await registry.stop(twice);
    for (const generation of [1, 3]) {
      const replicas = [{ rank: 4, generation }];
      expect(await registry.create(twice, 4, { generation, replicas })).toBe(false);
      expect(registry.lookup(twice).state).toBe('up');
      await registry.stop(twice);
    }
  });

  it('makes the sole survivor the whole service (dictate)', async () => {
    const lost = uuidGenerate();
    const replicas = [4, 5, 6].map((rank, i) => ({ rank, generation: i + 1 }));
    await registry.create(lost, 4, { replicas });
    expect(registry.lookup(lost).state).toBe('down');
    await registry.stop(lost);
    await registry.start(lost, { dictate: true });
    expect(registry.lookup(lost).state).toBe('up empty');
    expect(registry.lookup(lost).rdb.ranks()).toEqual([4]);
  });
});
