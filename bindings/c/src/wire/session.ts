import { randomInt } from 'node:crypto';
import { setMaxListeners } from 'node:events';

import {
  daosInit,
  type ArrayObject,
  type Container,
  type Daos,
  type DaosObject,
  type KvObject,
  type ObjectIdTable,
  type Pool,
  type Transaction,
  type Tx,
} from '@daos/client';
import { DaosError } from '@daos/common';
import type { Dfs, DfsHandle } from '@daos/dfs';
import { errorMessage, getLogger } from '@daos/gurt';

/** A `dfs_t`, which is also a `dfs_sys_t`. */
export interface Mount {
  readonly dfs: Dfs;
  readonly pool: Pool;
  /** It has opened its own pool and container handles. */
  readonly isConnection: boolean;
  /** What every path begins with; see `dfs_set_prefix`. */
  prefix: Buffer | undefined;
  /** Handles lent by `dfs_pool_get` and `dfs_cont_get`. */
  readonly lent: { pool: number; container: number };
  close(): Promise<void>;
}

/** A `dfs_obj_t`. */
export interface OpenEntry {
  readonly handle: DfsHandle;
  close(): Promise<void>;
}

/** A `dfs_pipeline_t`. */
export interface EntryFilter {
  readonly name: RegExp | undefined;
  readonly newerThanNs: bigint | undefined;
  readonly includesDirectories: boolean;
}

export interface HandleValues {
  readonly pool: Pool;
  readonly container: Container;
  readonly object: DaosObject;
  readonly kv: KvObject;
  readonly array: ArrayObject;
  readonly oit: ObjectIdTable;
  readonly tx: Transaction | Tx;
  readonly mount: Mount;
  readonly entry: OpenEntry;
  readonly filter: EntryFilter;
}

export type HandleKind = keyof HandleValues;

interface Handle {
  readonly id: number;
  readonly kind: HandleKind;
  readonly value: object & { close?(): Promise<void> };
  readonly owner: Session;
  /** Cannot be closed before this one. Only a handle of the same process counts. */
  readonly parent: Handle | undefined;
  children: number;
}

/** DAOS's pydaos.raw passes the handle of a transaction as an `int`. */
const TX_ID_MAX = 2 ** 31 - 1;

const log = getLogger('client');

/**
 * What the processes that share a bridge have in common: systems and handles. An ID is never used twice, and begins at random so that
 * one of an earlier bridge is stale. It is also the value of an opaque pointer, above every address so that no runtime follows it.
 * Only the IDs of transactions are small, and so recur after `TX_ID_MAX` transactions.
 */
export class Registry {
  readonly byId = new Map<number, Handle>();
  readonly byValue = new WeakMap<object, Handle>();
  private nextId = 2 ** 52 + randomInt(2 ** 47);
  private lastTxId = randomInt(TX_ID_MAX);
  private readonly systems = new Map<string, Promise<Daos>>();

  newId(kind: HandleKind): number {
    if (kind !== 'tx') return this.nextId++;
    do this.lastTxId = (this.lastTxId % TX_ID_MAX) + 1;
    while (this.byId.has(this.lastTxId));
    return this.lastTxId;
  }

  /** Attaches at first use, and again after a failure. NULL and an empty name are the default system. */
  system(given: string | undefined): Promise<Daos> {
    const name = given === undefined || given === '' ? 'daos_server' : given;
    let attached = this.systems.get(name);
    if (!attached) {
      this.systems.set(name, (attached = daosInit({ system: name })));
      attached.catch(() => this.systems.delete(name));
    }
    return attached;
  }

  /** The system for a global handle, which comes without a name: the one that this application has used, else the default. */
  currentSystem(): Promise<Daos> {
    return this.system([...this.systems.keys()].at(-1));
  }
}

/** The handles as one process sees them. It owns those that it has opened, and may use those that it inherited through `fork`. */
export class Session {
  private readonly life = new AbortController();
  /** For every call that modifies data. */
  readonly signal: AbortSignal = this.life.signal;

  constructor(readonly registry: Registry) {
    setMaxListeners(0, this.signal);
  }

  cancel(): void {
    this.life.abort();
  }

  /** DER_NO_HDL unless the ID is that of an open handle of one of these kinds. */
  get<Kind extends HandleKind>(id: number, kinds: readonly Kind[]): HandleValues[Kind] {
    const handle = this.registry.byId.get(id);
    if (!handle || !kinds.includes(handle.kind as Kind)) throw new DaosError('NO_HDL', `not an open ${kinds[0]} handle`);
    return handle.value as HandleValues[Kind];
  }

  add<Kind extends HandleKind>(kind: Kind, value: HandleValues[Kind], parentValue?: object): number {
    const found = parentValue && this.registry.byValue.get(parentValue);
    const parent = found?.owner === this ? found : undefined;
    const handle = { id: this.registry.newId(kind), kind, value, owner: this, parent, children: 0 };
    if (parent) parent.children++;
    this.registry.byId.set(handle.id, handle);
    this.registry.byValue.set(value, handle);
    return handle.id;
  }

  idOf(value: object): number {
    return this.registry.byValue.get(value)?.id ?? 0;
  }

  /** DER_BUSY while handles are open through it. Closing an inherited handle does nothing: the parent may still need it. */
  async close(value: object): Promise<void> {
    const handle = this.registry.byValue.get(value);
    if (handle?.owner !== this) return;
    if (handle.children > 0) throw new DaosError('BUSY', `${handle.children} handles are still open through this ${handle.kind}`);
    await this.remove(handle);
  }

  /** Makes the ID of a value stale, for one that is closed as part of another. */
  forget(value: object): void {
    const handle = this.registry.byValue.get(value);
    if (handle?.owner === this) this.unregister(handle);
  }

  /** Closes what this process has left open, the latest first. */
  async end(): Promise<void> {
    const owned = [...this.registry.byId.values()].filter(({ owner }) => owner === this);
    for (const handle of owned.reverse()) {
      await this.remove(handle).catch((error: unknown) => log.debug(`cannot close a ${handle.kind} handle: ${errorMessage(error)}`));
    }
  }

  private async remove(handle: Handle): Promise<void> {
    this.unregister(handle);
    await handle.value.close?.();
  }

  private unregister({ id, parent, value }: Handle): void {
    this.registry.byId.delete(id);
    this.registry.byValue.delete(value);
    if (parent) parent.children--;
  }
}
