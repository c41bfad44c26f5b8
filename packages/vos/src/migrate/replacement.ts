import { IodType, type Epoch, type EpochRange, type UnitOid } from '@daos/common';

import { Discard, type DiscardOptions } from '../aggregate/discard.js';
import type { Container } from '../container_state.js';
import type { LogEntry } from '../ilog/incarnation_log.js';
import type { KeyFlavours } from '../types.js';
import type { ValueRecord } from '../value/value_record.js';
import { partRows, type AkeyRow, type VosShardPart } from './part.js';

export interface Replaced {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epr: EpochRange;
  /** Default: the whole object. */
  readonly dkeys?: readonly Uint8Array[] | undefined;
}

/** A dkey of the source, and the names of its values so far. */
interface Arrived {
  readonly key: Uint8Array;
  readonly values: Set<string>;
}

/**
 * Replaces an earlier state with a source's. The source may fail at any moment and leave the earlier values as the only copy, so they
 * stay until all of their dkey has arrived. Each step can be repeated.
 *
 * 1. `begin` discards the incarnation logs, which the source's index has.
 * 2. The caller imports each part, between `expect` and `prune`.
 * 3. `end` discards the values that are left over.
 */
export class Replacement {
  /** The last one may continue in the next part. */
  private readonly arrived: Arrived[] = [];
  /** The log entries of undecided transactions outlive `begin`. Any other entry shows that its dkey has arrived. */
  private undecided = new Set<Epoch>();
  /** The dkeys that have arrived without such an entry. */
  private readonly unmarked = new Set<string>();

  constructor(
    private readonly container: Container,
    private readonly scope: Replaced,
  ) {}

  async begin(): Promise<void> {
    this.undecided = new Set([...this.container.dtx.open()].map(({ epoch }) => epoch));
    for (const key of this.scope.dkeys ?? [undefined]) await this.discard(key, { spares: () => true });
  }

  async expect(part: VosShardPart): Promise<void> {
    const rows = partRows(part.rows);
    let dkey: Uint8Array | undefined;
    for (const row of rows) {
      if (row.kind === 'dkey') dkey = row.key;
      else if (row.kind === 'akey' && dkey) await this.discardOtherType(dkey, row);
    }
    let akey: Uint8Array | undefined;
    for (const row of rows) {
      const last = this.arrived.at(-1);
      if (row.kind === 'akey') akey = row.key;
      else if (row.kind === 'value' && akey) last?.values.add(valueName(akey, row.record));
      else if (row.kind === 'dkey' && !(last && Buffer.compare(last.key, row.key) === 0)) {
        this.arrived.push({ key: Uint8Array.from(row.key), values: new Set() });
        if (!this.isMarked(row.log.entries)) this.unmarked.add(keyName(row.key));
      }
    }
  }

  /** Discards what the source does not have of the dkeys that have arrived, but for the `incomplete` last ones. */
  async prune(incomplete = 1): Promise<void> {
    const { arrived } = this;
    for (; arrived.length > incomplete; arrived.shift()) {
      const { key, values } = arrived[0] as Arrived;
      await this.discard(key, { keepsLogs: true, spares: ({ akey }, record) => !akey || values.has(valueName(akey.key, record)) });
    }
  }

  async end(): Promise<void> {
    await this.prune(0);
    const spares: DiscardOptions['spares'] = ({ dkey }) =>
      !dkey || this.isMarked(dkey.log.entries()) || this.unmarked.has(keyName(dkey.key));
    for (const key of this.scope.dkeys ?? [undefined]) await this.discard(key, { keepsLogs: true, spares });
    await this.container.store.umem.durable();
  }

  private isMarked(entries: readonly LogEntry[]): boolean {
    return entries.some(({ epoch }) => epoch <= this.scope.epr.hi && !this.undecided.has(epoch));
  }

  /** An akey holds either single values or an array. One that has changed its type was deleted in between. */
  private async discardOtherType(key: Uint8Array, row: AkeyRow): Promise<void> {
    const { heads, no } = this.container;
    const { oid, flavours } = this.scope;
    const object = heads.findObject(no, oid);
    const dkey = object && heads.findDkey(object.no, key, flavours.dkey);
    const own = dkey && heads.findAkey(dkey.no, row.key, flavours.akey);
    if (!own || own.kind === IodType.NONE || own.kind === row.type) return;
    await this.discard(key, { keepsLogs: true, spares: ({ akey }) => akey?.no !== own.no });
  }

  private discard(dkey: Uint8Array | undefined, options: DiscardOptions): Promise<void> {
    const { container } = this;
    const { oid, flavours, epr } = this.scope;
    return container.runSliced(() => {
      const discard = new Discard(container, epr, options);
      return dkey ? discard.runForDkey(oid, dkey, flavours.dkey) : discard.runFor(oid);
    });
  }
}

export function keyName(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}

function valueName(akey: Uint8Array, { epoch, minor, lo, hi, isExtent }: ValueRecord): string {
  return `${epoch} ${isExtent ? `${minor}.${lo}.${hi}` : ''} ${keyName(akey)}`;
}
