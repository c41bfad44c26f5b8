import type { Transaction } from '@daos/client';
import { InvariantError } from '@daos/simulation';

import { CLIENTS } from '../faults.js';
import { BRIEF, type Client, type Step, type Workload } from './workload.js';

const SETTLE_MS = 100;

/** A write waits for a transaction's lock and is aborted meanwhile. It must not take effect after the write that follows it. */
export class Overtaking implements Workload {
  private count = 0;

  constructor(private readonly label: string) {}

  async start({ name, thread, open }: Client): Promise<Step[]> {
    if (name !== CLIENTS[1]) return [];
    const container = await open(this.label);
    const kv = await container.kvCreate({ class: 'RP_2GX' });
    const overwrite = async (): Promise<void> => {
      const [aborted, last, controller] = [`${++this.count}`, `${++this.count}`, new AbortController()];
      const first = kv.put('key', aborted, { ...BRIEF, signal: controller.signal }).catch(() => undefined);
      await thread.timers.promises.setImmediate();
      controller.abort();
      await first;
      await kv.put('key', last, BRIEF);
      await thread.sleep(SETTLE_MS);
      const found = await kv.get('key', { ...BRIEF, encoding: 'utf8' });
      if (found !== last) throw new InvariantError(`write ${found} has taken effect after the acknowledged write ${last}`);
    };
    const prepare = async (tx: Transaction): Promise<void> => {
      try {
        await kv.get('key', { ...BRIEF, tx });
        await kv.put(`other ${this.count}`, 'value', { tx });
      } catch (error) {
        if (tx.state !== 'failed') throw error;
        await tx.restart();
        await prepare(tx);
      }
    };
    const step = async (): Promise<void> => {
      const tx = await container.txOpen();
      await prepare(tx);
      const [, overwritten] = await Promise.allSettled([tx.commit(BRIEF), thread.run(overwrite)]);
      if (overwritten.status === 'rejected') throw overwritten.reason;
    };
    return [step];
  }

  /** Every read was checked when it returned. */
  finish(): Promise<void> {
    return Promise.resolve();
  }
}
