import type { ArrayObject, KvObject } from '@daos/client';
import { InvariantError } from '@daos/simulation';

import { VISITOR } from '../faults.js';
import { pick, stamp, stampOf, type Client, type Step, type Workload } from './workload.js';

const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** In the index, on the data tier, and larger than a stripe. */
const VALUE_BYTES = [8, 8, 5000, 20_000];
/** Half a cell of the erasure code, so that writes cover parts of cells, whole cells and whole stripes. */
const UNIT_BYTES = 2048;
const UNITS = 16;
const CHUNK_BYTES = 8 * UNIT_BYTES;

/**
 * What each part of an object may hold, for its only user. A write that has failed may take effect at any time until a later one of the
 * same part is acknowledged. 0 stands for nothing.
 */
class Candidates {
  private readonly values = new Map<string | number, Set<number>>();

  constructor(private readonly subject: string) {}

  async write(parts: readonly (string | number)[], value: number, work: () => Promise<void>): Promise<void> {
    for (const part of parts) this.values.set(part, this.of(part).add(value));
    await work();
    for (const part of parts) this.values.set(part, new Set([value]));
  }

  of(part: string | number): Set<number> {
    return this.values.get(part) ?? new Set([0]);
  }

  check(part: string | number, found: number | 'listed'): void {
    const allowed = this.of(part);
    if (found === 'listed' ? [...allowed].some(Boolean) : allowed.has(found)) return;
    throw new InvariantError(`${this.subject}: ${part} is ${found}, but has to be ${[...allowed].join(' or ')}`);
  }
}

/** Overwrites, removals, holes and truncations of objects that one client has to itself. */
export class PrivateObjects implements Workload {
  private readonly checks: Step[] = [];
  private counter = 0;

  constructor(
    private readonly label: string,
    private readonly classes: readonly string[],
  ) {}

  async start(client: Client): Promise<Step[]> {
    if (client.name === VISITOR) return [];
    const container = await client.open(this.label);
    const [kvSteps, arraySteps]: [Step[], Step[]] = [[], []];
    for (const name of this.classes) {
      kvSteps.push(this.kvStep(client, await container.kvCreate({ class: name }), name));
      arraySteps.push(this.arrayStep(client, await container.arrayCreate({ class: name, cellSize: 1, chunkSize: CHUNK_BYTES }), name));
    }
    return [kvSteps, arraySteps].map((steps) => () => pick(client.random, steps)());
  }

  async finish(): Promise<void> {
    for (const check of this.checks) await check();
  }

  private kvStep({ name, thread, random, options }: Client, kv: KvObject, className: string): Step {
    const model = new Candidates(`the ${className} key-value store of ${name}`);
    const get = async (key: string): Promise<void> => model.check(key, stampOf(await kv.get(key, options())));
    const put = (key: string, value = ++this.counter): Promise<void> =>
      model.write([key], value, () => kv.put(key, stamp(value, pick(random, VALUE_BYTES)), options()));
    const list = async (): Promise<void> => {
      const listed: string[] = [];
      for await (const key of kv.keys(options())) listed.push(key.toString());
      for (const key of KEYS) model.check(key, listed.includes(key) ? 'listed' : 0);
    };
    this.checks.push(() => thread.run(list), ...KEYS.map((key) => () => thread.run(() => get(key))));
    return () => {
      const [key, choice] = [pick(random, KEYS), random.below(10)];
      if (choice < 5) return put(key);
      if (choice < 7) return model.write([key], 0, () => kv.remove(key, options()));
      return choice < 9 ? get(key) : list();
    };
  }

  private arrayStep({ name, thread, random, options }: Client, array: ArrayObject, className: string): Step {
    const model = new Candidates(`the ${className} array of ${name}`);
    const rangeOf = (units: readonly number[]) => ({ idx: BigInt((units[0] ?? 0) * UNIT_BYTES), nr: BigInt(units.length * UNIT_BYTES) });
    const read = async (units: readonly number[]): Promise<void> => {
      const into = Buffer.alloc(units.length * UNIT_BYTES);
      await array.read(rangeOf(units), into, options());
      units.forEach((unit, i) => model.check(unit, stampOf(into.subarray(i * UNIT_BYTES, (i + 1) * UNIT_BYTES))));
    };
    const all = Array.from({ length: UNITS }, (_, unit) => unit);
    this.checks.push(() => thread.run(() => read(all)));
    return () => {
      const [first, value, choice] = [random.below(UNITS), ++this.counter, random.below(12)];
      const units = all.slice(first, first + 1 + random.below(UNITS / 2));
      if (choice < 6)
        return model.write(units, value, () => array.write(rangeOf(units), stamp(value, units.length * UNIT_BYTES), options()));
      if (choice < 7) return model.write(units, 0, () => array.punch(rangeOf(units), options()));
      if (choice < 8) return model.write(all.slice(first), 0, () => array.setSize(rangeOf(units).idx, options()));
      return read(units);
    };
  }
}
