import type { OpOptions } from '@daos/client';
import { History, assertLinearizable, registerModel, type RegisterInput, type RegisterOutput, type Simulation } from '@daos/simulation';

import type { Client, Step, Workload } from './workload.js';

const NAME = 'register';

/** All clients set and read one attribute of the pool, which has to be linearizable. */
export class Attributes implements Workload {
  private readonly history: History<RegisterInput, RegisterOutput>;
  private counter = 0;

  constructor(simulation: Simulation<never>) {
    this.history = new History(() => simulation.nowMs);
  }

  async start(client: Client): Promise<Step[]> {
    if (this.counter === 0) await this.write(client);
    return [() => (client.random.below(2) === 0 ? this.write(client, client.options()) : this.read(client))];
  }

  async finish(client: Client): Promise<void> {
    await this.read(client);
    assertLinearizable(registerModel, this.history.operations);
  }

  private async write({ name, pool }: Client, options?: OpOptions): Promise<void> {
    const value = String(++this.counter);
    const done = this.history.call(name, { kind: 'write', value });
    await pool.setAttrs({ [NAME]: value }, options);
    done(undefined);
  }

  private async read({ name, pool, options }: Client): Promise<void> {
    const done = this.history.call(name, { kind: 'read' });
    const [value] = await pool.getAttrs([NAME], options());
    done({ read: value && Buffer.from(value).toString() });
  }
}
