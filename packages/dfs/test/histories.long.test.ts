import { seededRandom } from '@daos/gurt';
import { History, assertLinearizable } from '@daos/simulation';

import { dfsMount } from '../src/index.js';
import { fileModel, FileClient, randomCall, type FileAnswer, type FileCall } from '../src/testing/index.js';
import { fakeMount } from './fake_mount.js';

const CLIENTS = 4;
const CALLS = 60;

/** Lets requests arrive one at a time, in an order that chance chooses. */
class Network {
  private readonly waiting: (() => void)[] = [];

  constructor(private readonly below: (limit: number) => number) {}

  arrive = (): Promise<void> =>
    new Promise((resolve) => {
      this.waiting.push(resolve);
      if (this.waiting.length === 1) setImmediate(this.deliver);
    });

  private readonly deliver = (): void => {
    const [next] = this.waiting.splice(this.below(this.waiting.length), 1);
    next?.();
    if (this.waiting.length > 0) setImmediate(this.deliver);
  };
}

describe('calls of several clients in the same folders', () => {
  const seeds = Array.from({ length: Number(process.env['DAOS_SIM_SEEDS'] ?? 30) }, (_, i) => i + 1);

  it(`have the answers of one order, for ${seeds.length} seeds`, async () => {
    for (const seed of seeds) {
      const random = seededRandom(seed);
      const below = (limit: number): number => random.below(limit);
      const { container } = await fakeMount();
      container.groups = 1 + below(3);
      container.grantsLeases = seed % 2 === 0;
      container.pause = new Network(below).arrive;
      const history = new History<FileCall, FileAnswer>(() => container.calls.length);
      await Promise.all(
        Array.from({ length: CLIENTS }, async (_, client) => {
          const files = new FileClient(await dfsMount(container));
          const name = `client ${client}`;
          for (let i = 0; i < CALLS; i++) {
            const call = randomCall(below, name, client * CALLS + i);
            const returned = history.call(name, call);
            returned(await files.make(call));
          }
        }),
      );
      try {
        assertLinearizable(fileModel, history.operations);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  }, 86_400_000);
});
