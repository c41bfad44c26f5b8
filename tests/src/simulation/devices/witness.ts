import type { Container, KvObject } from '@daos/client';
import { InvariantError } from '@daos/simulation';

import { stamp, stampOf, type Client } from '../workloads/workload.js';

const LABEL = 'witness';
const CLASSES = ['RP_2GX', 'EC_2P1GX'];
/** Of each class: enough to reach most targets. */
const KEYS = 8;
/** Each cell is too large for the index. */
const VALUE_BYTES = 16_384;

/** Redundant values on the data devices. They have no checksums, which would hide a device that serves old content. */
export class Witness {
  private version = 0;

  private constructor(
    private readonly client: Client,
    private readonly container: Container,
    private readonly stores: readonly KvObject[],
  ) {}

  static create(client: Client): Promise<Witness> {
    return client.thread.run(async () => {
      await client.pool.contCreate({ label: LABEL, props: { rd_fac: '1', ec_cell_sz: '8KiB', cksum: 'off' } });
      const container = await client.open(LABEL);
      const stores: KvObject[] = [];
      for (const name of CLASSES) stores.push(await container.kvCreate({ class: name }));
      return new Witness(client, container, stores);
    });
  }

  /** Replaces all values. */
  write(): Promise<void> {
    this.version++;
    return this.forEachKey((kv, key, value) => kv.put(key, stamp(value, VALUE_BYTES)));
  }

  /** Throws the system's error, or an `InvariantError` for a wrong value. */
  read(): Promise<void> {
    return this.forEachKey(async (kv, key, value) => {
      const found = stampOf(await kv.get(key));
      if (found !== value) throw new InvariantError(`${key} of ${LABEL} is ${found} instead of ${value}`);
    });
  }

  /** Compares all replicas and the parity. */
  verify(): Promise<void> {
    return this.client.thread.run(async () => {
      for (const { oid } of this.stores) await this.container.objOpen(oid, { mode: 'ro' }).verify(undefined);
    });
  }

  private forEachKey(call: (kv: KvObject, key: string, value: number) => Promise<unknown>): Promise<void> {
    return this.client.thread.run(async () => {
      for (let i = 0; i < KEYS; i++) for (const kv of this.stores) await call(kv, `key ${i}`, this.version * KEYS + i);
    });
  }
}
