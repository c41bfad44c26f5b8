import { DaosError, uuidFromBytes, uuidToBytes, type Epoch, type Uuid } from '@daos/common';

import type { Umem } from '../umem/umem.js';
import { getU48, setU48, viewOf } from './bytes.js';
import { IndexKey } from './index_key.js';
import { Space } from './spaces.js';

/**
 * Row of a container: no u48 | highest aggregated epoch u64 | objects u48 | global stable epoch u64 | newest clock value
 * of a forgotten transaction u64. Rows of layout version 1 end behind the number, early ones of version 2 before the
 * last: what is missing is 0.
 */
const BYTES = 36;
const LENGTHS: readonly number[] = [6, 28, BYTES];

export interface ContainerRow {
  readonly no: number;
  /** Highest aggregated epoch. */
  readonly hae: Epoch;
  /** Objects that were made and not removed, punched ones included. */
  readonly objectCount: number;
  readonly globalStable: Epoch;
  /** Newest clock value in the ids of committed transactions that were forgotten. */
  readonly dtxNewestForgotten: Epoch;
}

/** The containers of a pool in its index. */
export class ContainerRows {
  private readonly key = new IndexKey();
  /** The container that `key` names. Each batch that creates an object rewrites its row. */
  private keyUuid: Uuid | undefined;
  private readonly bytes = new Uint8Array(BYTES);
  private readonly view = viewOf(this.bytes);

  constructor(private readonly umem: Umem) {}

  get(uuid: Uuid): ContainerRow | undefined {
    const bytes = this.umem.get(this.keyOf(uuid));
    if (!bytes) return undefined;
    if (!LENGTHS.includes(bytes.length)) throw new DaosError('DF_INVAL', `row of container ${uuid} is damaged`);
    const full = new Uint8Array(BYTES);
    full.set(bytes);
    const view = viewOf(full);
    return {
      no: getU48(view, 0),
      hae: view.getBigUint64(6),
      objectCount: getU48(view, 14),
      globalStable: view.getBigUint64(20),
      dtxNewestForgotten: view.getBigUint64(28),
    };
  }

  put(uuid: Uuid, row: ContainerRow): void {
    const { bytes, view } = this;
    setU48(view, 0, row.no);
    view.setBigUint64(6, row.hae);
    setU48(view, 14, row.objectCount);
    view.setBigUint64(20, row.globalStable);
    view.setBigUint64(28, row.dtxNewestForgotten);
    this.umem.put(this.keyOf(uuid), bytes);
  }

  remove(uuid: Uuid): void {
    this.umem.remove(this.keyOf(uuid));
  }

  list(): Uuid[] {
    const from = new IndexKey().space(Space.CONTAINER);
    const to = new IndexKey().space(Space.CONTAINER).toPrefixEnd();
    return [...this.umem.range({ from, to })].map(({ key }) => uuidFromBytes(key.subarray(1)));
  }

  private keyOf(uuid: Uuid): IndexKey {
    if (uuid !== this.keyUuid) this.key.space(Space.CONTAINER).raw(uuidToBytes(uuid));
    this.keyUuid = uuid;
    return this.key;
  }
}
