import type { Container, OpOptions, Pool, daosInit } from '@daos/client';
import { InvariantError, type SimThread } from '@daos/simulation';

import type { Cluster } from '../cluster.js';
import { Ledger, type LedgerKind } from './ledger.js';

const KINDS: readonly LedgerKind[] = [
  { label: 'plain', redundancy: 0, className: 'SX' },
  { label: 'two', redundancy: 1, className: 'RP_2GX' },
  { label: 'coded', redundancy: 1, className: 'EC_2P1GX' },
  { label: 'three', redundancy: 2, className: 'RP_3GX' },
];
const STEPS = 6;
const TIMEOUT_MS = 3000;

/** What is known of the images when they have been restored. */
export interface Restored {
  /** By rank, the acknowledged state of each ledger when its storage was copied, or else at the restore. */
  readonly progress: readonly ReadonlyMap<Ledger, number>[];
  /** Ranks that are older than the newest. */
  readonly behind: number;
  /** Ranks have left or joined the pool, which may cost any container its health. */
  readonly hasMapChanged: boolean;
}

interface Opened {
  readonly ledger: Ledger;
  readonly container: Container;
  readonly step: (options: OpOptions) => Promise<void>;
  /** It is open only for reading from the first image on. */
  readonly isIdle: boolean;
}

/** A client that runs before, during and after a restore. */
export class Application {
  readonly counts = { operations: 0, failed: 0 };
  private readonly opened: Opened[] = [];

  private constructor(
    private readonly thread: SimThread,
    private readonly pool: Pool,
  ) {}

  static async start(cluster: Cluster): Promise<Application> {
    const thread = await new Promise<SimThread>((booted) =>
      cluster.simulation.process('client', (host) => booted(cluster.launch(host).main)),
    );
    const { random } = thread.host.process;
    return thread.run(async () => {
      const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
      const pool = await daos.poolConnect('tank', { reconnect: true });
      const application = new Application(thread, pool);
      // A container without redundancy keeps stopped ranks in the pool.
      for (const kind of KINDS.slice(random.below(2))) {
        await pool.contCreate({ label: kind.label, props: { rd_fac: `${kind.redundancy}`, ec_cell_sz: '4KiB' } });
        const [ledger, container] = [new Ledger(kind), await pool.contOpen(kind.label, { mode: 'rw' })];
        const step = await ledger.writer(container, random);
        for (let i = 0; i < 2 * STEPS; i++) await step({});
        const isIdle = random.below(4) === 0;
        if (isIdle) await container.close();
        application.opened.push({ ledger, container: isIdle ? await pool.contOpen(kind.label, { mode: 'ro' }) : container, step, isIdle });
      }
      return application;
    });
  }

  progress(): Map<Ledger, number> {
    return new Map(this.opened.map(({ ledger }) => [ledger, ledger.acknowledged]));
  }

  /** Modifies the containers a few times. A modification may fail, because ranks stop and leave. */
  async work(): Promise<void> {
    const modify = async ({ step }: Opened): Promise<void> => {
      for (let i = 0; i < STEPS; i++) {
        this.counts.operations++;
        await step({ timeoutMs: TIMEOUT_MS });
      }
    };
    const results = await this.thread.run(() => Promise.allSettled(this.opened.filter(({ isIdle }) => !isIdle).map(modify)));
    this.counts.failed += results.filter(({ status }) => status === 'rejected').length;
  }

  /** Checks each container through its old handle, and destroys it. Returns how many were unhealthy. */
  check({ progress, behind, hasMapChanged }: Restored): Promise<number> {
    const { pool } = this;
    return this.thread.run(async () => {
      let unhealthy = 0;
      for (const { ledger, container, isIdle } of this.opened) {
        const { label, redundancy, className } = ledger.kind;
        if (await this.isHealthy(label)) {
          const reached = progress.map((rank) => rank.get(ledger) ?? 0).sort((a, b) => a - b);
          await ledger.checkWhole(container, reached.at(hasMapChanged ? 0 : -1) ?? 0);
          const writer = isIdle ? await pool.contOpen(label, { mode: 'rw' }) : container;
          await (await writer.kvCreate()).put('key', 'value');
        } else {
          // The encoding of partial stripes is a modification too.
          const isModified = !isIdle || className.startsWith('EC');
          // The pool excludes a few old ranks by itself, at the cost of the containers without redundancy.
          const mayBeTorn = hasMapChanged || (behind > redundancy && (isModified || redundancy === 0));
          if (!mayBeTorn) throw new InvariantError(`container ${label} is unhealthy, although it has a complete copy`);
          await ledger.checkSalvage(await pool.contOpen(label, { mode: 'rw', force: true }));
          unhealthy++;
        }
        await pool.contDestroy(label, { force: true });
      }
      return unhealthy;
    });
  }

  private async isHealthy(label: string): Promise<boolean> {
    try {
      await (await this.pool.contOpen(label)).close();
      return true;
    } catch (error) {
      if (!/DER_RF\b/.test(String(error))) throw error;
      return false;
    }
  }
}
