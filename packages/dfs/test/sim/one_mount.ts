// One mount and a client without a session on the simulated cluster, for tests that script their faults.
import { assert } from '@daos/gurt';
import { Simulation } from '@daos/simulation';

import { S_IFREG, type Inode } from '../../src/layout.js';
import type { Durability, NodeId } from '../../src/vfs/index.js';
import { NO_CHANGE, type EntryWrite } from '../../src/vfs/store/store.js';
import { Cluster, type Message, type Process } from './cluster.js';
import { ROOT, inodeOf } from './model_container.js';
import { ModelKernel } from './model_kernel.js';
import { createEntry } from './programs.js';
import { SimStore } from './sim_store.js';

export class OneMount {
  readonly simulation = new Simulation<Message>({ seed: 1, copyMessage: (message) => message });
  readonly cluster = new Cluster(this.simulation, 2000);
  readonly process: Process = this.simulation.process('mount', () => undefined);
  readonly store = new SimStore(this.process, this.cluster);
  readonly kernel: ModelKernel;
  readonly used = new Set<NodeId>();
  private readonly otherProcess: Process = this.simulation.process('other', () => undefined);
  readonly other = new SimStore(this.otherProcess, this.cluster, false);

  /** `files`: the root's files, with their content. */
  constructor(durability: Durability, files: Readonly<Record<string, string>>, nodesMax = 1000) {
    const { container } = this.cluster;
    for (const [i, [name, text]] of Object.entries(files).entries()) {
      const inode = inodeOf(S_IFREG | 0o644, { hi: BigInt(2 + i), lo: 0n });
      container.commit(createEntry(ROOT, name, inode));
      container.object(inode.oid).write(0, Buffer.from(text), container.nextEpoch());
    }
    this.kernel = new ModelKernel(this.process, this.store, durability, nodesMax);
  }

  /** The root's files as they are stored. */
  get files(): Record<string, string> {
    const { container } = this.cluster;
    const names = [...container.object(ROOT.oid).entries.keys()];
    return Object.fromEntries(names.map((name) => [name, container.data(this.inode(name).oid).toString()]));
  }

  inode(name: string): Inode {
    const entry = this.cluster.container.entry({ directory: ROOT.oid, name: Buffer.from(name) });
    assert(entry, `${name} is stored`);
    return entry.inode;
  }

  /** Runs the simulation until the program has ended. */
  run<T>(program: () => Promise<T>): Promise<T> {
    return this.simulation.complete('the program', 3_600_000, program());
  }

  async wait(ms: number): Promise<void> {
    await this.simulation.runAsync(this.simulation.nowMs + ms);
  }

  /** The other client renames a file, or without a new name removes it. */
  async move(name: string, to?: string): Promise<void> {
    const inode = this.inode(name);
    const removal: EntryWrite = { directory: ROOT.oid, name: Buffer.from(name), before: inode.oid, after: undefined };
    const entries = [removal, ...(to === undefined ? [] : createEntry(ROOT, to, inode).entries)];
    await this.run(() => this.other.commit({ ...NO_CHANGE, entries, freed: to === undefined ? [{ inode, isInFirstGroup: true }] : [] }));
  }
}
