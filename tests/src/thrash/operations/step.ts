import { pause } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';

import { pick } from '../pick.js';
import type { PlannedStep } from '../plan.js';
import type { World } from '../world.js';

/** A failure is detected after about 7 s: some faults end before that, some during the rebuild, and some after it. */
const FAULT_MS = { min: 1000, spread: 12_000 };
const COMMAND_MS_GUESS = 1500;
/** By operation: how long its command last took. A program spends the first half on starting. */
const commandMs = new Map<string, number>();

/** One run of an operation. */
export class Step {
  readonly random: Random;
  /** What has to succeed once the system has healed. */
  afterwards: (() => Promise<unknown>) | undefined;

  /** `ending` tells users that the round's other steps have ended. */
  constructor(
    private readonly world: World,
    readonly planned: PlannedStep,
    private readonly ending: AbortSignal,
  ) {
    this.random = seededRandom(planned.seed);
  }

  pick<T>(choices: readonly T[]): T {
    return pick(this.random, choices);
  }

  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  /** Waits for as long as a fault lasts. */
  linger(): Promise<void> {
    return this.world.sleep(FAULT_MS.min + this.random.below(FAULT_MS.spread));
  }

  /** A user's pause, which the end of the round cuts short. */
  think(msMax: number): Promise<void> {
    return pause(this.random.below(msMax), this.ending);
  }

  /** Runs the operation's command, and interrupts it if the plan says so. */
  async command(line: string): Promise<string> {
    const { world } = this;
    const { operation, variant } = this.planned;
    if (variant === 'interrupted') {
      const afterMs = ((commandMs.get(operation) ?? COMMAND_MS_GUESS) * (1 + this.random.next())) / 2;
      return world.run(line, { interrupt: { signal: this.pick(['SIGINT', 'SIGKILL']), afterMs } });
    }
    const startMs = world.nowMs();
    const output = await world.run(line);
    commandMs.set(operation, world.nowMs() - startMs);
    return output;
  }
}
