import type { Pool, daosInit } from '@daos/client';
import type { dfsContCreate } from '@daos/dfs';
import { assert } from '@daos/gurt';
import { InvariantError } from '@daos/simulation';

import type { Cluster } from '../../cluster.js';
import { CLIENTS } from '../../faults.js';
import { Locks } from '../locks.js';
import { pick, type Client, type Step, type Workload } from '../workload.js';
import { fullTextOf } from './commands.js';
import { CHUNK_BYTES, Ledger, NAMES } from './ledger.js';
import { Owner, TOO_FEW_TARGETS } from './owner.js';
import { User } from './user.js';

/** What a program may get while its container is read-only or over its quota, or when its file was replaced. */
const DISTURBED = /^DfsError: (EBUSY|ESTALE|EDQUOT|ENOENT|EEXIST|EIO.*was rolled back or restored)|^DaosError: DER_BUSY/;

/** One container with its mounts. */
interface Volume {
  readonly ledger: Ledger;
  readonly users: Map<string, User>;
  readonly locks: Locks;
}

/**
 * Rollbacks of a container, and increments to its standby. Both are mounted by programs that compete for a lock. Those of the original
 * overwrite, remove and upload files that they keep open, and those of the standby read.
 */
export class History implements Workload {
  private readonly original: Volume;
  private readonly standby: Volume;
  private owner: Owner | undefined;

  constructor(
    private readonly cluster: Cluster,
    private readonly props: Readonly<Record<string, string>>,
  ) {
    this.original = this.volumeOf('original');
    this.standby = this.volumeOf('standby');
  }

  async start(client: Client): Promise<Step[]> {
    const { name, thread, random } = client;
    if (!CLIENTS.includes(name)) return [];
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank', { reconnect: true });
    const steps = this.owner ? [] : [await this.startOwner(client, pool)];
    for (const volume of [this.original, this.standby]) {
      const user = await User.mount(this.cluster.simulation, client, pool, volume.ledger, pick(random, ['write', 'close', 'async']));
      volume.users.set(name, user);
      const writes = volume === this.original ? namesOf(client).map((file) => () => user.modify(file)) : [];
      const own = [() => user.read(pick(random, NAMES)), ...writes, ...(await volume.locks.start(client))];
      steps.push(...own.map((step) => this.besideOwner(step)));
    }
    return steps;
  }

  async finish(client: Client): Promise<void> {
    for (const user of this.original.users.values()) {
      await user.client.thread.run(() => user.collectLoss());
      for (const name of namesOf(user.client)) await user.client.thread.run(() => user.modify(name));
    }
    await client.thread.run(() => this.owner?.finish());
    for (const { ledger, users, locks } of [this.original, this.standby]) {
      for (const user of users.values()) for (const name of NAMES) await user.client.thread.run(() => user.read(name));
      ledger.verify();
      await client.thread.run(() => locks.finish(client));
    }
  }

  private async startOwner(client: Client, pool: Pool): Promise<Step> {
    const { cluster, original, standby, props } = this;
    const format = { chunkSize: CHUNK_BYTES, fileClass: pick(client.random, ['RP_2GX', 'EC_2P1G1']) };
    const dfs = client.thread.require<{ dfsContCreate: typeof dfsContCreate }>('@daos/dfs');
    await dfs.dfsContCreate(pool, { label: original.ledger.label, props, ...format });
    const owner = (this.owner = new Owner(cluster, client, original.ledger, standby.ledger));
    await owner.start(pool);
    return () =>
      owner.step().catch((cause: unknown) => {
        throw cause instanceof InvariantError ? cause : new Error(fullTextOf(cause), { cause });
      });
  }

  /** A command explains a step's errors until that has succeeded again. */
  private besideOwner(step: Step): Step {
    let workedMs = 0;
    return async () => {
      const startMs = this.cluster.simulation.nowMs;
      try {
        await step();
        workedMs = startMs;
      } catch (error) {
        if (String(error).includes(TOO_FEW_TARGETS)) return;
        if (!DISTURBED.test(String(error)) || (this.owner?.activeMs ?? 0) <= workedMs) throw error;
        this.cluster.log(`beside a command: ${String(error)}`);
      }
    };
  }

  private volumeOf(label: string): Volume {
    const users = new Map<string, User>();
    const locks = new Locks(this.cluster.simulation, ({ name }) => {
      const own = users.get(name)?.mount.locks;
      assert(own, 'the client has a writable mount');
      return own;
    });
    return { ledger: new Ledger(label, (text) => this.cluster.log(text)), users, locks };
  }
}

function namesOf(client: Client): string[] {
  return NAMES.filter((name) => name.startsWith(client.name));
}
