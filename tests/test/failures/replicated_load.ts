import type { Container, KvObject } from '@daos/client';

import { Pace } from '../pace.js';

const KEYS = 6;
/** The second while data move: writes are to meet them. Before and after, the first tell that writing goes on. */
const WRITES_PER_SECOND = { usual: 25, dense: 500 };
const WRITES_TOGETHER = 40;
const BYTES_MAX = 20_000;
/** A write waits while a lost rank is still in the pool. */
const TIMEOUT_MS = 120_000;

interface Entry {
  readonly kv: KvObject;
  readonly key: string;
  value: Buffer;
}

/** Programs that write all the time to objects with copies, each to keys of its own, and know what was acknowledged last. */
export class ReplicatedLoad {
  private readonly running: Promise<unknown>;
  private readonly pace = new Pace(WRITES_PER_SECOND.usual, WRITES_TOGETHER);
  private isStopped = false;
  writes = 0;

  private constructor(
    private readonly cont: Container,
    private readonly entries: readonly Entry[],
  ) {
    this.running = Promise.all(entries.map((entry, i) => this.write(entry, i)));
    this.running.catch(() => undefined);
  }

  /** `before`: goes on with its objects. */
  static async start(cont: Container, objects: number, before?: ReplicatedLoad): Promise<ReplicatedLoad> {
    if (before) return new ReplicatedLoad(cont, before.entries);
    const kvs = await Promise.all(Array.from({ length: objects }, (_, i) => cont.kvCreate({ class: i % 2 === 0 ? 'RP_2G1' : 'RP_2GX' })));
    const entries = kvs.flatMap((kv) => Array.from({ length: KEYS }, (_, key) => ({ kv, key: `${key}`, value: Buffer.alloc(0) })));
    return new ReplicatedLoad(cont, entries);
  }

  /** Whether data move now. */
  set meetsMoves(value: boolean) {
    this.pace.perSecond = value ? WRITES_PER_SECOND.dense : WRITES_PER_SECOND.usual;
  }

  /** Resolves with what is not there as it was acknowledged. Throws what a writer was refused for. */
  async stop(): Promise<readonly string[]> {
    this.isStopped = true;
    await this.running;
    const found = await Promise.all(this.entries.map(async ({ kv, key }) => Buffer.from((await kv.get(key)) ?? [])));
    return this.entries.flatMap(({ key, value }, i) =>
      found[i]?.equals(value) ? [] : [`key ${key} of object ${Math.trunc(i / KEYS)}: ${found[i]?.length} bytes, not ${value.length}`],
    );
  }

  /** Throws when copies of an object differ. Nobody may write meanwhile. */
  async verifyCopies(): Promise<void> {
    for (const { oid } of new Set(this.entries.map(({ kv }) => kv))) await this.cont.objOpen(oid).verify(undefined);
  }

  private async write(entry: Entry, no: number): Promise<void> {
    for (let round = 0; !this.isStopped; round++) {
      await this.pace.step();
      const value = Buffer.alloc(1 + ((no * 997 + round * 131) % BYTES_MAX), `${no}.${round} `);
      await entry.kv.put(entry.key, value, { timeoutMs: TIMEOUT_MS });
      entry.value = value;
      this.writes++;
    }
  }
}
