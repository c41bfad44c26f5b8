import type { Container } from '@daos/client';

import { CELL_BYTES } from './modification.js';
import { RawObject, type Harness, type Snapshot } from './raw_object.js';
import { toleratedLosses } from './reader.js';

export const RAW_LABEL = 'raw';
/** Twice the age at which aggregation begins, and some time for it to run. */
export const AGGREGATION_MS = 50_000;
const SNAPSHOTS_MAX = 2;

/** The properties of the container, and the object classes that meet them on so many ranks. */
export function rawContainerOf(failures: 1 | 2, ranks: number): { props: Record<string, string>; classes: string[] } {
  const props = { rd_fac: `${failures}`, ec_cell_sz: `${CELL_BYTES}` };
  if (failures === 2) return { props, classes: ['RP_3G1', 'EC_2P2G1', 'EC_2P2G1', 'EC_2P2GX'] };
  return { props, classes: ['RP_2GX', 'EC_2P1G1', 'EC_2P1GX', ranks >= 4 ? 'EC_2P2G1' : 'EC_2P1G1'] };
}

/** The raw objects of one writer, and its snapshots. A call throws the system's error, or the harness's `wrongData`. */
export class RawObjects {
  /** The oldest first. */
  private readonly snapshots: Snapshot[] = [];

  private constructor(
    private readonly harness: Harness,
    readonly objects: readonly RawObject[],
  ) {}

  static async create(harness: Harness, container: Container, classes: readonly string[], countPerClass: number): Promise<RawObjects> {
    const count = classes.length * countPerClass;
    const first = await container.allocOids(count);
    const objects = Array.from({ length: count }, (_, i) => {
      const className = classes[Math.floor(i / countPerClass)] ?? '';
      const oid = container.generateOid({ hi: 0n, lo: first + BigInt(i) }, 0, { class: className });
      return new RawObject(harness, oid, className, i % 2 === 0);
    });
    return new RawObjects(harness, objects);
  }

  /** Checks the present or one snapshot of an object. `mayHide`: without a random set of its shards. */
  checkOne(container: Container, object: RawObject, mayHide: boolean): Promise<void> {
    const { random } = this.harness;
    const losses = toleratedLosses(object.className);
    const hidden = (mayHide && losses[random.below(losses.length)]) || [];
    return object.check(container, [hidden], this.snapshots[random.below(2 * SNAPSHOTS_MAX)]);
  }

  /** Checks the present of all objects, and all snapshots if asked, without each set of shards. It needs a healthy system. */
  async checkAll(container: Container, { withSnapshots }: { readonly withSnapshots: boolean }): Promise<void> {
    for (const snapshot of [undefined, ...(withSnapshots ? this.snapshots : [])])
      await allEnded(this.objects.map((object) => object.check(container, toleratedLosses(object.className), snapshot)));
  }

  /** Writes may go on meanwhile, but no other `snapshot`. */
  async snapshot(container: Container): Promise<void> {
    if (this.snapshots.length >= SNAPSHOTS_MAX) await this.dropSnapshot(container);
    const candidates = new Map(this.objects.map((object) => [object, object.possibleVersions]));
    for (const [object, versions] of candidates) object.watchers.add(versions);
    try {
      this.snapshots.push({ epoch: await container.createSnapshot(this.harness.options()), candidates });
    } finally {
      for (const [object, versions] of candidates) object.watchers.delete(versions);
    }
  }

  /** The last check: after further writes, the removal of a snapshot, and `untilAggregated`. */
  async checkAggregated(container: Container, untilAggregated: () => Promise<unknown>): Promise<void> {
    await allEnded(this.objects.map((object) => object.refill(container)));
    if (this.snapshots.length >= SNAPSHOTS_MAX) await this.dropSnapshot(container);
    await untilAggregated();
    await this.checkAll(container, { withSnapshots: true });
  }

  private async dropSnapshot(container: Container): Promise<void> {
    const [snapshot] = this.snapshots.splice(this.harness.random.below(this.snapshots.length), 1);
    // A read that has begun still needs it.
    await Promise.all(this.objects.map((object) => object.idle()));
    if (snapshot) await container.destroySnapshot(snapshot.epoch, this.harness.options());
  }
}

/** Unlike `Promise.all`, it leaves no call running. */
async function allEnded(calls: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(calls);
  await Promise.all(calls);
}
