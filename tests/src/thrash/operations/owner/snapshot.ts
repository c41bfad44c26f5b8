import { expectWholeDirectory, type Snapshot } from '../../model/snapshots.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

/** Takes a snapshot with `create`, and reads it, which observes the container at that time. */
export async function takeSnapshot(world: World, create: (name: string) => Promise<unknown>): Promise<Snapshot> {
  const [name, startMs] = [`snap${world.nextStamp()}`, world.nowMs()];
  await create(name);
  const endMs = world.nowMs();
  const files = await world.readTree(world.library, { snapshot: name }).catch((cause: unknown) => {
    throw new Error(`the library cannot read ${name}: ${String(cause)}`, { cause });
  });
  world.contents.observe({ what: `snapshot ${name}`, files, startMs, endMs });
  expectWholeDirectory(name, files);
  const taken = { name, startMs, files };
  world.snapshots.push(taken);
  return taken;
}

export const snapshot: Operation = {
  name: 'snapshot',
  role: 'owner',
  async run(world, step) {
    await takeSnapshot(world, (name) => step.command(`daos container create-snap tank home --snap ${name}`));
    const doomed = `doomed${world.nextStamp()}`;
    await world.withHome((home) => home.createSnapshot({ name: doomed }));
    await step.think(4000);
    await step.command(`daos container destroy-snap tank home --snap ${doomed}`);
  },
  refused: ({ snapshots }) => [
    `daos container create-snap tank home --snap ${snapshots[0]?.name}`,
    'daos container destroy-snap tank home --snap missing',
  ],
};
