import type { ArrayObject, Container, KvObject, OpOptions } from '@daos/client';
import type { Random } from '@daos/gurt';
import { InvariantError } from '@daos/simulation';

import { pick, stamp, stampOf } from '../workloads/workload.js';

export interface LedgerKind {
  readonly label: string;
  readonly redundancy: number;
  readonly className: string;
}

/** By slot, the number of the modification that has written it, or 0. The keys come first, then the cells of the array. */
type State = readonly number[];

const KEYS = 8;
const CELLS = 8;
const CELL_BYTES = 4096;
const SLOTS = Array.from({ length: KEYS + CELLS }, (_, slot) => slot);
/** What cannot be reconciled fails with one of these. A name may outlive its object. */
const LOSS = /DER_(DATA_LOSS|CSUM|NONEXIST)\b/;

/** A container that one client modifies step by step, with every state that it has had. */
export class Ledger {
  /** The index of the last acknowledged state. */
  acknowledged = 0;
  private readonly states: State[] = [SLOTS.map(() => 0)];

  constructor(readonly kind: LedgerKind) {}

  /** Creates the objects, and returns a function that makes one modification. After a failure, it repeats the same one. */
  async writer(container: Container, random: Random): Promise<(options: OpOptions) => Promise<void>> {
    const { kv, array } = await this.open(container);
    const choose = (number: number): [slots: number[], value: number, run: (options: OpOptions) => Promise<unknown>] => {
      const [key, cell] = [random.below(KEYS - 1), random.below(CELLS)];
      const value = stamp(number, pick(random, [8, 3 * CELL_BYTES]));
      const cells = cell % 2 === 0 ? pick(random, [[cell], [cell, cell + 1]]) : [cell];
      const range = { idx: BigInt(cell * CELL_BYTES), nr: BigInt(cells.length * CELL_BYTES) };
      const pair = [key, key + 1].map((one) => [`${one}`, value] as const);
      return pick<ReturnType<typeof choose>>(random, [
        [[key], number, (options) => kv.put(`${key}`, value, options)],
        [[key], 0, (options) => kv.remove(`${key}`, options)],
        [[key, key + 1], number, (options) => container.runTx((tx) => kv.putMany(pair, { tx }), options)],
        [cells.map((one) => KEYS + one), number, (options) => array.write(range, stamp(number, Number(range.nr)), options)],
      ]);
    };
    let pending: ((options: OpOptions) => Promise<unknown>) | undefined;
    return async (options) => {
      if (!pending) {
        const [slots, value, run] = choose(this.states.length);
        this.states.push(SLOTS.map((slot) => (slots.includes(slot) ? value : (this.states.at(-1)?.[slot] ?? 0))));
        pending = run;
      }
      await pending(options);
      pending = undefined;
      this.acknowledged++;
    };
  }

  /** The container has a state that it once had, not older than state `oldest`, on all replicas and in its parity. */
  async checkWhole(container: Container, oldest: number): Promise<void> {
    const found = String(await this.read(container));
    const index = this.states.findLastIndex((state) => String(state) === found);
    if (index < oldest) throw this.violation(`has ${found} (state ${index}), but not one of ${this.states.slice(oldest).join(' | ')}`);
    for await (const oid of container.objects()) await container.objOpen(oid, { mode: 'ro' }).verify(undefined);
  }

  /** Each slot fails to read, or keeps returning a value that it once had. */
  async checkSalvage(container: Container): Promise<void> {
    const [first, second] = [await this.read(container), await this.read(container)];
    if (String(first) !== String(second)) throw this.violation(`returns ${first}, and then ${second}`);
    const wrong = SLOTS.find((slot) => first[slot] !== 'lost' && !this.states.some((state) => state[slot] === first[slot]));
    if (wrong !== undefined) throw this.violation(`has ${first[wrong]} in slot ${wrong}, which was never written there`);
  }

  private async read(container: Container): Promise<(number | 'lost')[]> {
    const opening = this.open(container);
    const readSlot = async (slot: number): Promise<number> => {
      const { kv, array } = await opening;
      if (slot < KEYS) return stampOf(await kv.get(`${slot}`));
      const bytes = Buffer.alloc(CELL_BYTES);
      await array.read({ idx: BigInt((slot - KEYS) * CELL_BYTES), nr: BigInt(CELL_BYTES) }, bytes);
      return stampOf(bytes);
    };
    const unlessLost = (error: unknown): 'lost' => {
      if (!LOSS.test(String(error))) throw error;
      return 'lost';
    };
    return Promise.all(SLOTS.map((slot) => readSlot(slot).catch(unlessLost)));
  }

  private async open(container: Container): Promise<{ kv: KvObject; array: ArrayObject }> {
    const options = { class: this.kind.className };
    return { kv: await container.kv('keys', options), array: await container.array('cells', { ...options, chunkSize: 4 * CELL_BYTES }) };
  }

  private violation(text: string): InvariantError {
    return new InvariantError(`container ${this.kind.label} ${text}`);
  }
}
