import type { ArrayObject, Container, OpOptions, Tx } from '@daos/client';
import type { dfsMount } from '@daos/dfs';
import type { Durability, Vfs, VfsFile, vfsMount } from '@daos/dfs/vfs';
import { InvariantError, type Simulation } from '@daos/simulation';

import { VISITOR } from '../faults.js';
import { NO_KERNEL, NO_TIMES, withFile } from './files.js';
import { pick, stamp, type Client, type Step, type Workload } from './workload.js';

const CLASSES = ['RP_2GX', 'EC_2P1GX'];
/** With more than 16 groups, a file has a bound of 8 before it has none, and two of its groups are exchanged. */
const WIDE_CLASSES = ['RP_2G32'];
const CHUNK_BYTES = 4096;
const CHUNKS = [1, 2, 3, 5, 8, 9, 12];
const DATA = stamp(1, 8);
/** A call that has failed takes effect within this time, or never. */
const LATE_MS_MAX = 130_000;

interface Change {
  readonly file: string;
  readonly size: bigint;
  readonly startMs: number;
  endMs: number;
}

/** A file as one client uses it. The array stays open, so it remembers bounds that others end. */
interface Opened {
  readonly name: string;
  readonly container: Container;
  readonly array: ArrayObject;
  readonly vfs: Vfs;
}

/** All clients grow, truncate and punch the same files, directly and through mounts. No size may miss a chunk. */
export class Growth implements Workload {
  /** Those that were acknowledged. */
  private readonly writes: Change[] = [];
  private readonly truncations: Change[] = [];
  private readonly opened = new WeakMap<Client, Opened[]>();

  constructor(
    private readonly simulation: Simulation<never>,
    private readonly label: string,
    private readonly durability: Durability,
    private readonly isWide: boolean,
  ) {}

  async start(client: Client): Promise<Step[]> {
    const { thread, random } = client;
    const mount = (container: Container) => thread.require<{ dfsMount: typeof dfsMount }>('@daos/dfs').dfsMount(container, { posix: true });
    const options = { kernel: NO_KERNEL, times: NO_TIMES, usesLeases: true, durability: this.durability };
    const { vfs } = thread
      .require<{ vfsMount: typeof vfsMount }>('@daos/dfs/vfs')
      .vfsMount(await mount(await client.open(this.label)), options);
    const container = await client.open(this.label);
    const dfs = await mount(container);
    const files: Opened[] = [];
    for (const name of this.isWide ? WIDE_CLASSES : CLASSES) {
      const { array } = await dfs.open(`/${name}`, { create: true, access: 'rw', class: name, chunkSize: CHUNK_BYTES });
      files.push({ name, container, array, vfs });
    }
    this.opened.set(client, files);
    const steps = [() => this.modify(client, pick(random, files)), () => this.inspect(client, pick(random, files))];
    // An operation on all groups costs as much as several others.
    return this.isWide ? [() => pick(random, steps)()] : steps;
  }

  async finish(client: Client): Promise<void> {
    for (const file of this.opened.get(client) ?? []) await checkSnapshot(file, {});
  }

  private async modify({ name: client, random, options }: Client, file: Opened): Promise<void> {
    const { name, container, array, vfs } = file;
    const size = BigInt(pick(random, CHUNKS) * CHUNK_BYTES);
    const range = { idx: size - BigInt(DATA.length), nr: BigInt(DATA.length) };
    const writeMounted = async (open: VfsFile): Promise<number> => {
      await vfs.write(open, DATA, range.idx, { appends: false, isSync: false, isInPages: false });
      await vfs.flush(open);
      return 0;
    };
    const write = pick<() => Promise<unknown>>(random, [
      () => array.write(range, DATA, options()),
      () => array.write(range, DATA, options()),
      () => container.runTx((tx) => array.write(range, DATA, { tx }), options()),
      () => withFile(vfs, name, true, writeMounted),
    ]);
    const punch = (hint: { likelyDkey?: Uint8Array }) => container.runTx((tx) => container.objOpen(array.oid).punch(tx, hint), options());
    // The visitor crashes, and a truncation without an end would excuse every size.
    const choice = client === VISITOR ? Infinity : random.below(5);
    if (choice === 0) return this.truncate(name, size, () => array.setSize(size, options()));
    if (choice < 3) await this.truncate(name, 0n, () => punch(choice === 1 ? {} : { likelyDkey: Buffer.of(1, 0, 0, 0, 0, 0, 0, 0) }));
    if (random.below(4) === 0) return;
    const startMs = this.simulation.nowMs;
    const writing = write().then(() => this.writes.push({ file: name, size, startMs, endMs: this.simulation.nowMs }));
    const [checked, written] = await Promise.allSettled([checkPresent(file, options()), writing]);
    for (const outcome of [checked, written]) if (outcome.status === 'rejected') throw outcome.reason;
  }

  private async truncate(file: string, size: bigint, work: () => Promise<void>): Promise<void> {
    const change = { file, size, startMs: this.simulation.nowMs, endMs: Infinity };
    this.truncations.push(change);
    await work().finally(() => (change.endMs = this.simulation.nowMs + LATE_MS_MAX));
    change.endMs = this.simulation.nowMs;
  }

  private async inspect({ random, options }: Client, file: Opened): Promise<void> {
    const { name, array, vfs } = file;
    const choice = random.below(8);
    if (choice === 0) return checkSnapshot(file, options());
    if (choice < 3) return checkPresent(file, options());
    const before = this.writes.filter((write) => write.file === name);
    const statMounted = async ({ node }: VfsFile): Promise<number> => Number((await vfs.getAttributes(node.id)).stat.size);
    const found = choice < 5 ? await array.getSize(options()) : await withFile(vfs, name, false, statMounted);
    const isTruncated = ({ startMs }: Change): boolean =>
      this.truncations.some((one) => one.file === name && one.endMs >= startMs && one.size <= found);
    const missed = before.find((write) => write.size > found && !isTruncated(write));
    if (missed) throw new InvariantError(`file ${name} has ${found} bytes after a write up to ${missed.size} at ${missed.endMs} ms`);
  }
}

function checkPresent(file: Opened, options: OpOptions): Promise<void> {
  return file.container.runTx((tx) => checkSize(file, tx, options), { ...options, readOnly: true });
}

async function checkSnapshot(file: Opened, options: OpOptions): Promise<void> {
  const { container } = file;
  const epoch = await container.createSnapshot(options);
  await checkSize(file, container.txOpenSnap(epoch), options);
  await container.destroySnapshot(epoch, options);
}

/** A listing asks all groups, whatever the bound. */
async function checkSize({ name, container, array }: Opened, tx: Tx, options: OpOptions): Promise<void> {
  const size = await array.getSize({ ...options, tx });
  const object = container.objOpen(array.oid, { mode: 'ro' });
  let last = 0;
  let anchor: Uint8Array | undefined;
  do {
    const { items, next } = await object.listDkeys(tx, { ...options, anchor });
    last = Math.max(last, ...items.map((key) => Number(Buffer.from(key).readBigUInt64LE())));
    anchor = next;
  } while (anchor);
  if (size !== BigInt(last * CHUNK_BYTES))
    throw new InvariantError(`file ${name} has ${size} bytes at ${tx.epoch}, but ends with chunk ${last}`);
}
