import { once } from 'node:events';

import type { RankEvent } from '@daos/cart';
import { ComponentStatus, DaosError, MapOp, PoolProp, type PoolMap } from '@daos/common';
import { until } from '@daos/gurt/testing';
import type { PoolMapChanged, PoolRebuild, PoolServiceExtension } from '@daos/pool/ds';
import { POOL_REBUILD_NONE } from '@daos/pool/rpc';

import { poolLeave } from '../../src/ds/faults/leave.js';
import { poolChangeTargets } from '../../src/ds/membership/map_change.js';
import { poolSetProps } from '../../src/ds/ops/props.js';
import { ServiceFixture } from '../service_fixture.js';

const { DOWN, UP, UPIN } = ComponentStatus;
const FOUR_NODES = [0, 2, 1, 4, 1, 10, 1, 1, 11, 1, 1, 12, 1, 1, 13, 1, 0, 1, 2, 3];
const dead = (rank: number): RankEvent => ({ type: 'DEAD', source: 'GRPMOD', rank, incarnation: 1n });

describe('a pool whose ranks die', () => {
  const changes: PoolMapChanged[] = [];
  /** Stands for rebuild. */
  const mover: PoolServiceExtension = {
    movesData: true,
    bootstrap: () => undefined,
    stepUp: async () => undefined,
    stepDown: async () => undefined,
    closePoolHandles: async () => undefined,
    listContainers: () => [],
    mapChanged: (change) => void changes.push(change),
  };
  let fixture: ServiceFixture;

  beforeEach(() => {
    process.env['CRT_EVENT_DELAY'] = '0';
    changes.length = 0;
  });
  afterEach(async () => {
    delete process.env['CRT_EVENT_DELAY'];
    await fixture.remove();
  });

  async function create(extensions = [() => mover]): Promise<void> {
    fixture = new ServiceFixture(extensions);
    await fixture.create({ ranks: [0, 1, 2, 3], faultDomains: FOUR_NODES });
  }
  const status = (rank: number) => fixture.service.map.rankDomain(rank)?.status;
  const selfHeal = (value: bigint) => poolSetProps(fixture.service, fixture.op(), [{ number: PoolProp.SELF_HEAL, value }]);
  /** Long enough for events that are handled to have been. */
  const settle = () => new Promise((resolve) => setTimeout(resolve, 50));

  it('excludes them, and asks for their data to be moved', async () => {
    await create();
    fixture.service.duties?.onRankEvent(dead(2));
    fixture.service.duties?.onRankEvent(dead(3));
    await until(() => status(3) === DOWN);
    expect(status(2)).toBe(DOWN);
    expect(changes.map(({ rebuild }) => rebuild)).toEqual([{ version: 7, delayMs: 5000 }]);
  });

  it('lets a rank leave for a planned stop only if the others can serve at that moment', async () => {
    await create();
    const { service } = fixture;
    Object.assign(service.duties!, { failures: { reportOf: () => undefined, stop: () => undefined } });
    Object.assign(service, {
      containerStates: () => [{ redundancyFactor: 1 }],
      containersAtRisk: (_: unknown, map: PoolMap) => (map.servingRanks().length < 3 ? ['home'] : []),
    });
    fixture.dead.add(1);
    expect([await poolLeave(service, 3), status(3)]).toEqual([0, UPIN]);
    fixture.dead.clear();
    await poolLeave(service, 3);
    expect(status(3)).toBe(DOWN);
  });

  it('excludes those that died before this replica led', async () => {
    await create();
    fixture.dead.add(3);
    await fixture.restart();
    await until(() => status(3) === DOWN);
  });

  it('keeps them while the pool or the system does not want exclusions, and excludes them when that changes', async () => {
    await create();
    await selfHeal(0n);
    fixture.service.duties?.onRankEvent(dead(3));
    await settle();
    expect(status(3)).toBe(UPIN);
    fixture.systemPolicy = { excludes: false, rebuilds: true };
    await selfHeal(3n);
    await settle();
    expect(status(3)).toBe(UPIN);
    fixture.systemPolicy = { excludes: true, rebuilds: true };
    fixture.service.duties?.policyChanged();
    await until(() => status(3) === DOWN);
  });

  it('keeps them when the exclusion costs too much redundancy (DER_RF)', async () => {
    await create();
    for (const rank of [1, 2, 3]) fixture.service.duties?.onRankEvent(dead(rank));
    await settle();
    expect([1, 2, 3].map(status)).toEqual([UPIN, UPIN, UPIN]);
  });

  it('keeps them while nobody can move their data, unless the administrator wants exclusion alone', async () => {
    await create([]);
    fixture.service.duties?.onRankEvent(dead(3));
    await settle();
    expect(status(3)).toBe(UPIN);
    await selfHeal(1n);
    await until(() => status(3) === DOWN);
  });

  it('tells ranks that come back the map', async () => {
    await create();
    await until(() => fixture.pushed.length === 4);
    fixture.service.duties?.onRankEvent({ ...dead(3), type: 'ALIVE' });
    await until(() => fixture.pushed.length === 8);
  });

  it('tells the others of an exclusion while the excluded rank has not replied to the map before', async () => {
    await create();
    const versions: number[] = [];
    fixture.service.host.pushMap = async (_pool, rank, { mapVersion }, signal) => {
      if (rank === 3) await once(signal, 'abort');
      if (rank === 1) versions.push(mapVersion);
    };
    fixture.service.duties?.announceMap();
    await until(() => versions.length > 0);
    fixture.service.duties?.onRankEvent(dead(3));
    await until(() => status(3) === DOWN && versions.includes(fixture.service.map.version));
    expect(versions.at(-1)).toBeGreaterThan(versions[0]!);
  });

  describe('and return', () => {
    let discard: PoolRebuild['discard'];
    let discards: unknown[];

    beforeEach(async () => {
      discards = [];
      discard = async () => undefined;
      const rebuild: PoolRebuild = {
        status: POOL_REBUILD_NONE,
        start: async () => undefined,
        stop: async () => undefined,
        audit: async () => [],
        reconcile: async () => [],
        discard: (targets, options) => (discards.push({ targets, ...options }), discard(targets, options)),
      };
      await create([() => ({ ...mover, rebuild })]);
      fixture.dead.add(3);
      fixture.service.duties?.onRankEvent(dead(3));
      await until(() => status(3) === DOWN);
    });

    const command = (op: MapOp) => poolChangeTargets(fixture.service, fixture.op(), { op, targets: [{ rank: 3 }], source: 'admin' });
    const pending = async () => (await fixture.service.duties?.reintegration.pending()) ?? [];
    const comeBack = (): void => {
      fixture.dead.delete(3);
      fixture.service.duties?.onRankEvent({ ...dead(3), type: 'ALIVE' });
    };

    /** Brings the rank back, and resolves when its discard has begun; the result lets that finish. */
    function comeBackSlowly(): Promise<() => void> {
      return new Promise((begun) => {
        discard = () => new Promise((finish) => begun(finish));
        comeBack();
      });
    }

    it('reintegrates them incrementally, also under another leader, and backs off when they fail again', async () => {
      fixture.dead.delete(3);
      await fixture.restart();
      await until(() => status(3) === UP);
      expect(discards).toEqual([{ targets: [{ rank: 3, targets: [0, 1] }], keepsReplicas: true }]);
      fixture.service.duties?.onRankEvent(dead(3));
      await until(() => status(3) === DOWN);
      expect(await pending()).toMatchObject([{ state: 'held', reason: expect.stringContaining('failed repeatedly') }]);
      await command(MapOp.REINT);
      expect(status(3)).toBe(UP);
    });

    it('empties them first when the last rebuild has failed for lack of space', async () => {
      Object.assign(fixture.service.rebuild!, { status: { ...POOL_REBUILD_NONE, errorStatus: new DaosError('NOSPACE').status } });
      comeBack();
      await until(() => status(3) === UP);
      expect(discards).toEqual([{ targets: [{ rank: 3, targets: [0, 1] }], keepsReplicas: false }]);
    });

    it('leaves them out with auto_reintegrate:off', async () => {
      const set = (value: bigint) => poolSetProps(fixture.service, fixture.op(), [{ number: PoolProp.AUTO_REINTEGRATE, value }]);
      await set(0n);
      comeBack();
      expect(await pending()).toMatchObject([{ state: 'held', reason: expect.stringContaining('auto_reintegrate:off') }]);
      await set(1n);
      await until(() => status(3) === UP);
    });

    it.each([MapOp.EXCLUDE, MapOp.DRAIN])('leaves them out after command %d, even if it comes at the last moment', async (op) => {
      const finish = await comeBackSlowly();
      await command(op);
      finish();
      await fixture.service.reintegrationLock.write(async () => undefined);
      expect(status(3)).toBe(DOWN);
      expect(await pending()).toEqual([]);
    });

    it('accepts an explicit reintegration during the automatic one, and empties the targets once', async () => {
      const finish = await comeBackSlowly();
      const explicit = command(MapOp.REINT);
      finish();
      await explicit;
      expect([status(3), discards.length]).toEqual([UP, 1]);
    });

    it('reports a rank that has returned without its storage', async () => {
      discard = () => Promise.reject(new DaosError('NONEXIST', 'the pool is not on rank 3'));
      comeBack();
      await until(async () => (await pending())[0]?.state === 'held');
      expect(await pending()).toMatchObject([{ reason: expect.stringContaining('not on rank 3') }]);
    });
  });
});
