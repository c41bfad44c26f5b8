import { checkData, checkService, tidy } from './checks/data.js';
import { checkExpiry } from './checks/expiry.js';
import { Recovery } from './checks/recovery.js';
import { checkRefused } from './checks/refusal.js';
import { verifyPools } from './checks/verifier.js';
import { checkVersions } from './checks/versions.js';
import type { Coverage } from './coverage.js';
import { operationNamed } from './operations/index.js';
import { Step } from './operations/step.js';
import type { PlannedStep } from './plan.js';
import type { World } from './world.js';

const ROUND_MS_MIN = 8000;
/** Steps that take longer are probably waiting for the recovery. */
const ROUND_MS_MAX = 25_000;
/** A user who could not even begin waits up to this long. */
const RETRY_MS_MAX = 4000;

/**
 * 1. The commands that must be refused run alone.
 * 2. The other steps overlap, and users keep working until the last has ended.
 * 3. The administrator restores health. From then on, nothing excuses an error.
 * 4. All data is compared with the model, and the verifier compares its copies.
 */
export async function runRound(world: World, planned: readonly PlannedStep[], coverage: Coverage): Promise<void> {
  const ending = new AbortController();
  world.ending = ending.signal;
  const steps = planned.map((one) => new Step(world, one, ending.signal));
  world.devices = (await world.servers.devices()).filter(({ isUsed }) => isUsed).sort((a, b) => a.path.localeCompare(b.path));
  if (world.needsUpgrade) world.conditions.begin(/NOTSUPPORTED.*(pool upgrade|upgrade of its pool is still running)/s);
  for (const step of steps.filter(isRefused)) {
    const { name, refused } = operationNamed(step.planned.operation);
    await world.attempt(name, () => checkRefused(world, step.pick(refused?.(world) ?? [])));
  }

  const run = async (step: Step): Promise<void> => {
    const operation = operationNamed(step.planned.operation);
    await world.sleep(step.planned.atMs);
    await coverage.during(operation.name, async () => {
      const once = (): Promise<unknown> => operation.run(world, step);
      if (!isOfUser(step)) return void (await world.attempt(operation.name, once));
      do if (!(await world.supervise(operation.name, once))) await step.think(RETRY_MS_MAX);
      while (!ending.signal.aborted && !world.isClosed);
    });
    world.log(`${operation.name} has ended`);
  };
  const others = Promise.allSettled([world.sleep(ROUND_MS_MIN), ...steps.filter((step) => !isRefused(step) && !isOfUser(step)).map(run)]);
  let isQuiet = false;
  void Promise.allSettled([others.finally(() => ending.abort()), ...steps.filter(isOfUser).map(run)]).finally(() => (isQuiet = true));
  await Promise.race([others, world.sleep(ROUND_MS_MAX)]);

  await new Recovery(world, ending.signal).run(() => isQuiet);
  // This reports what the mounts have had to discard, perhaps long ago.
  for (const mount of world.mounts) await mount.call('sync', ['.']).catch((error: unknown) => world.log(`${mount.name}: ${String(error)}`));
  world.healed();
  world.log('the system is healthy');
  for (const slot of world.servers.disks.slots.flat()) slot.accept();
  for (const { afterwards, planned: step } of steps) if (afterwards) await world.attempt(`after ${step.operation}`, afterwards);
  await tidy(world);
  await world.attempt('s3', () => checkExpiry(world));
  await world.attempt('s3', () => checkVersions(world));
  await checkData(world);
  await world.raw.check();
  await verifyPools(world);
  await checkService(world);
}

function isRefused({ planned }: Step): boolean {
  return planned.variant === 'refused';
}

function isOfUser({ planned }: Step): boolean {
  return operationNamed(planned.operation).role === 'user';
}
