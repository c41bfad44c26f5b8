import { TAG_SYSTEM, targetTag } from '@daos/cart';
import { DaosError, UUID_NIL, objectIdClass, type Uuid } from '@daos/common';
import { waitAtMost } from '@daos/container/internal';
import type { Xstream } from '@daos/engine';
import { POOL_PATH_ROOT, POOL_SYSTEM, PoolKey, servePoolRpc, type PoolService, type PoolServiceExtension } from '@daos/pool/ds';
import { DamageState, ScrubAction, type PoolDamage, type PoolScrub } from '@daos/pool/internal';

import { SCRUB_EXEMPT, SCRUB_POLL, SCRUB_RECHECK, SCRUB_REPORT_DAMAGE, SCRUB_REPORT_ERRORS, type GroupDamage } from '../../../scrub_rpc.js';
import { SCRUB_RECORD_NEW, scrubRecordDecode, scrubRecordEncode } from './record.js';
import { ScrubLeader, type ScrubLeaderHost } from './scrub_leader.js';

const TIMEOUT_MS = 10_000;
/** A query waits this long for the entries to be verified again. */
const REFRESH_MS = 1000;

/** Gives every pool whose service this engine leads a record of damage. Call it in the system xstream. */
export function startScrubLeader(xs: Xstream): void {
  const system = xs.tls(POOL_SYSTEM);
  const extensions = new WeakMap<PoolService, PoolScrubs>();
  const of = (service: PoolService): ScrubLeader => (extensions.get(service) as PoolScrubs).leading;
  system.extend((service) => extensions.set(service, new PoolScrubs(xs, service)).get(service) as PoolScrubs);
  const serverOnly = { serverOnly: true };
  const acknowledged = async (stored: Promise<void>): Promise<{ body: object }> => stored.then(() => ({ body: {} }));
  servePoolRpc(system, SCRUB_REPORT_ERRORS, ({ service, body }) => acknowledged(of(service).reportErrors(body)), serverOnly);
  servePoolRpc(
    system,
    SCRUB_REPORT_DAMAGE,
    ({ service, body: { damage, isOfRebuild } }) =>
      acknowledged(of(service).reportDamage({ ...damage, witness: Buffer.from(damage.witness) }, isOfRebuild)),
    serverOnly,
  );
  servePoolRpc(
    system,
    SCRUB_EXEMPT,
    async ({ service }) => {
      const containers = await service.read((tx) => service.containerStates(tx));
      return { body: { containers: containers.flatMap(({ uuid, isScrubDisabled }) => (isScrubDisabled ? uuid : [])) } };
    },
    serverOnly,
  );
}

class PoolScrubs implements PoolServiceExtension, PoolScrub {
  readonly scrub = this;
  private leader: ScrubLeader | undefined;

  constructor(
    private readonly xs: Xstream,
    private readonly service: PoolService,
  ) {}

  get leading(): ScrubLeader {
    if (!this.leader) throw new DaosError('NOTLEADER', `this replica of pool ${this.service.uuid} does not lead`);
    return this.leader;
  }

  get damage(): PoolDamage {
    const { groups, omitted, devices, order } = this.leader?.record ?? SCRUB_RECORD_NEW;
    return {
      run: this.leader?.run,
      objects: groups.map((group) => ({ ...group, oid: group.unit.oid, failures: failuresOf(group) })),
      omittedState: omitted?.state ?? 0,
      devices,
      suspects: order?.reason === 'errors' ? order.scopes : [],
    };
  }

  bootstrap(): void {
    // a new pool has no damage
  }

  closePoolHandles(): Promise<void> {
    return Promise.resolve();
  }

  listContainers(): [] {
    return [];
  }

  async stepUp(): Promise<void> {
    const value = await this.service.readCommitted((tx) => tx.lookup(POOL_PATH_ROOT, PoolKey.DAMAGE));
    this.leader = new ScrubLeader(this.host(), value ? scrubRecordDecode(value) : SCRUB_RECORD_NEW);
  }

  async stepDown(): Promise<void> {
    const { leader } = this;
    this.leader = undefined;
    await leader?.end();
  }

  async act(action: number): Promise<void> {
    const { leading } = this;
    if (action === ScrubAction.START) await leading.order('request');
    else if (action === ScrubAction.STOP) await leading.stop();
    else if (action === ScrubAction.CLEAR_ERRORS) await leading.clearErrors();
    else if (action === ScrubAction.QUERY) await waitAtMost(leading.refresh(), REFRESH_MS);
    else throw new DaosError('INVAL', `unknown scrub action ${action}`);
  }

  verifyRanks(ranks: readonly number[]): Promise<void> {
    return this.leading.order(
      'reintegration',
      ranks.map((rank) => ({ rank, device: UUID_NIL })),
    );
  }

  takeRebuildLosses(): number {
    const count = this.leader?.rebuildLosses ?? 0;
    if (this.leader) this.leader.rebuildLosses = 0;
    return count;
  }

  private host(): ScrubLeaderHost {
    const { xs, service } = this;
    const { caller } = xs.tls(POOL_SYSTEM);
    const pool: Uuid = service.uuid;
    return {
      name: `pool ${pool}`,
      get map() {
        return service.map;
      },
      now: () => xs.hlc.get(),
      store: (record) => service.change(async (tx) => void tx.update(POOL_PATH_ROOT, PoolKey.DAMAGE, scrubRecordEncode(record))),
      lossesEnded: async () => service.rebuild?.lossesEnded?.(),
      async poll(rank, targets, order, signal) {
        const to = { rank, tag: TAG_SYSTEM };
        return (await caller.call(to, SCRUB_POLL, { pool, targets, order }, { timeoutMs: TIMEOUT_MS, signal })).output.targets;
      },
      async recheck(known, signal) {
        // Another one each time, in case one is failing.
        const serving = service.map.targetsInService().filter(({ rank }) => service.host.isMember(rank));
        const { rank, index } = serving[Math.floor(Math.random() * serving.length)] ?? { rank: xs.engine.rank, index: 0 };
        for (;;) {
          const { output } = await xs.cart.call(
            { rank, tag: targetTag(index) },
            SCRUB_RECHECK,
            { pool, known },
            { timeoutMs: TIMEOUT_MS, signal },
          );
          if (output.isDone) return output.damage && { ...output.damage, witness: Buffer.from(output.damage.witness) };
        }
      },
    };
  }
}

/** Where copies disagree, the loss of any may change what is read. */
function failuresOf({ unit, state, corruptCount }: GroupDamage): number {
  return state === DamageState.DAMAGED ? Math.max(0, objectIdClass(unit.oid).allowedFailures - corruptCount) : 0;
}
