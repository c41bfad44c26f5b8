import { InvariantError } from '@daos/simulation';

import { CLIENTS } from '../faults.js';
import { BRIEF, type Client, type Step, type Workload } from './workload.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

/** One client counts under keys on all targets and another reads them, so a read that misses an acknowledged write shows at once. */
export class Counter implements Workload {
  private written = 0;
  private readonly acknowledged = new Map<string, number>();

  constructor(private readonly label: string) {}

  async start(client: Client): Promise<Step[]> {
    if (!CLIENTS.includes(client.name)) return [];
    const kv = await (await client.open(this.label)).kv('counter', { class: 'RP_2GX' });
    const write = async (key: string): Promise<void> => {
      const value = ++this.written;
      await kv.put(key, String(value), BRIEF);
      this.acknowledged.set(key, value);
    };
    const read = async (key: string): Promise<void> => {
      const least = this.acknowledged.get(key) ?? 0;
      const value = Number((await kv.get(key, { ...BRIEF, encoding: 'utf8' })) ?? 0);
      if (value < least) throw new InvariantError(`${client.name} has read the count ${value} after ${least} was acknowledged`);
    };
    // the first client is the one that gets isolated with a server
    return [() => forAllKeys(client.name === CLIENTS[0] ? read : write)];
  }

  /** Every read was checked when it returned. */
  finish(): Promise<void> {
    return Promise.resolve();
  }
}

/** A wrong result counts before any other failure. */
async function forAllKeys(work: (key: string) => Promise<void>): Promise<void> {
  const errors = (await Promise.allSettled(KEYS.map(work))).flatMap((one) => (one.status === 'rejected' ? [one.reason as Error] : []));
  const error = errors.find((one) => one instanceof InvariantError) ?? errors[0];
  if (error) throw error;
}
