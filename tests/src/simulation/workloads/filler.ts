import type { ArrayObject } from '@daos/client';

import { CLIENTS } from '../faults.js';
import { BRIEF, type Client, type Step, type Workload } from './workload.js';

const WRITE_BYTES_MAX = 256 * 1024;
const WRITE_BYTES_MIN = 4096;
const PAUSE_MS = 1000;

/** Keeps the pool full for a while, and then deletes what it has written. */
export class Filler implements Workload {
  private target: { readonly client: Client; readonly array: ArrayObject } | undefined;

  constructor(private readonly label: string) {}

  async start(client: Client): Promise<Step[]> {
    if (client.name !== CLIENTS[1]) return [];
    const container = await client.open(this.label);
    this.target = { client, array: await container.arrayCreate({ class: 'RP_2GX', cellSize: 1, chunkSize: WRITE_BYTES_MAX }) };
    return [];
  }

  /** `attempt` runs an operation, and tells whether it has succeeded. */
  async fill(isOver: () => boolean, attempt: (step: Step) => Promise<boolean>): Promise<void> {
    if (!this.target) return;
    const { client, array } = this.target;
    await client.thread.sleep(1);
    for (let [chunk, bytes] = [0, WRITE_BYTES_MAX]; !isOver(); chunk++) {
      const range = { idx: BigInt(chunk * WRITE_BYTES_MAX), nr: BigInt(bytes) };
      if (await attempt(() => array.write(range, Buffer.alloc(bytes), BRIEF))) continue;
      if (bytes > WRITE_BYTES_MIN) bytes /= 2;
      else await client.thread.sleep(PAUSE_MS);
    }
    while (!(await attempt(() => array.setSize(0n)))) await client.thread.sleep(PAUSE_MS);
  }

  /** The other workloads check that a full pool damages nothing. */
  finish(): Promise<void> {
    return Promise.resolve();
  }
}
