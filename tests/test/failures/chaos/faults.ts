import { open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { poolQuery, systemQuery, type ControlClient } from '@daos/control';
import type { Random } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import type { Runbook, TempSystem } from '../../../src/index.js';
import { KEYS, type ChaosLoad } from './load.js';

/** Failure detection takes about 7 s: some ranks are back before it, some during the rebuild, some after it. */
const AWAY_MS_MAX = 12_000;
const FULL_MS_MAX = 5000;
const BLOCK_BYTES = 4096;
const FLIPS = 40;
/** An index record has its key twice, within this distance. */
const RECORD_BYTES = 64;
const POLL_MS = 500;
const RESTART_MS = 5000;

type Members = Awaited<ReturnType<typeof systemQuery>>['members'];

export interface ChaosWorld {
  readonly temp: TempSystem;
  readonly admin: ControlClient;
  readonly pool: Pool;
  readonly runbook: Runbook;
  readonly load: ChaosLoad;
  readonly random: Random;
  readonly victims: readonly Victim[];
}

export interface Victim {
  readonly server: number;
  readonly rank: number;
  readonly address: string;
}

/** Each injects a fault, and ends it as nature or the runbook does. */
export const FAULTS: Record<string, (world: ChaosWorld, victim: Victim) => Promise<void>> = {
  async kill(world, victim) {
    await restarted(world, victim, () => process.kill(engineOf(world, victim), 'SIGKILL'));
  },

  async pause(world, victim) {
    await whilePaused(engineOf(world, victim), () => sleep(world.random.below(AWAY_MS_MAX)));
  },

  async reboot(world, victim) {
    const { temp, random } = world;
    await restarted(world, victim, async () => {
      await (random.below(2) === 0 ? temp.system.killServer(victim.server) : temp.system.stopServer(victim.server));
      await sleep(random.below(AWAY_MS_MAX));
      temp.system.startServer(victim.server);
    });
  },

  async wipe({ temp, runbook }, { server, rank, address }) {
    await temp.system.killServer(server);
    await rm(temp.storageOf(rank), { recursive: true });
    temp.system.startServer(server);
    await runbook.follow('A server lost its disk', { '--ranks=1': `--ranks=${rank}`, storage2: address });
  },

  async fill({ pool, load, random }) {
    await pool.contCreate({ label: 'filler', props: { rd_fac: '1', rd_lvl: '1' } });
    const filler = await pool.contOpen('filler', { mode: 'rw' });
    const kv = await filler.kvCreate({ class: 'RP_2GX' });
    load.mayBeFull = true;
    let key = 0;
    for (const bytes of [1 << 20, 1 << 15]) {
      try {
        for (;;) await kv.put(String(key++), Buffer.alloc(bytes), { timeoutMs: 3000 });
      } catch (error) {
        if (!isDaosError(error, 'NOSPACE', 'TIMEDOUT')) throw error;
      }
    }
    await sleep(random.below(FULL_MS_MAX));
    await filler.close();
    await pool.contDestroy('filler');
    await load.everyWriterSucceeds();
    load.mayBeFull = false;
  },

  async flipData(world, victim) {
    const directory = join(world.temp.storageOf(victim.rank), 'data', world.pool.uuid);
    const [name = ''] = (await readdir(directory)).filter((file) => file.endsWith('.data'));
    await whilePaused(engineOf(world, victim), () => flipBits(join(directory, name), world.random));
    await world.runbook.follow('Data is corrupt');
  },

  async flipIndex(world, victim) {
    const path = join(world.temp.storageOf(victim.rank), 'scm', world.pool.uuid, 'vos-0', 'index.mdb');
    // A target that was just refilled has keys in this file only after its next checkpoint.
    await until(() => whilePaused(engineOf(world, victim), () => flipKey(path, world.random)), POLL_MS);
    await world.runbook.follow('Data is corrupt');
  },
};

/** Waits for full health, and reintegrates ranks and clears error counts when `dmg pool query` asks for that. */
export async function restoreHealth(world: ChaosWorld): Promise<void> {
  await untilMembers(world, async (members) => {
    const { health, disabledTargets } = await poolQuery(world.admin, 'tank', ['rebuild', 'disabled_engines'], { health: true });
    const command = health?.problems[0]?.command ?? '';
    const [, ranks] = /^dmg pool reintegrate (--ranks=\S+)/.exec(command) ?? [];
    if (ranks) await world.runbook.follow('A rank stays excluded', { '--ranks=1': ranks });
    if (command === 'dmg pool scrub --clear-errors tank')
      expect(await world.temp.dmg(command.split(' ').slice(1))).toMatchObject({ code: 0 });
    return health?.problems.length === 0 && disabledTargets === 0 && members.every(({ state }) => state === 'joined');
  });
}

async function restarted(world: ChaosWorld, { rank }: Victim, restart: () => unknown): Promise<void> {
  const before = (await systemQuery(world.admin)).members.find((member) => member.rank === rank);
  await restart();
  await untilMembers(world, (members) =>
    members.some((member) => member.rank === rank && member.state === 'joined' && member.incarnation !== before?.incarnation),
  );
}

/** Meanwhile starts the engines that their server does not restart, which it does once in five minutes. */
async function untilMembers(world: ChaosWorld, isDone: (members: Members) => boolean | Promise<boolean>): Promise<void> {
  const { temp, admin, runbook, victims } = world;
  const ranMs = new Map(victims.map(({ rank }) => [rank, performance.now()]));
  await until(async () => {
    for (const { server, rank } of victims) {
      if (temp.system.enginePids(server).length > 0) ranMs.set(rank, performance.now());
      if (performance.now() - ranMs.get(rank)! > RESTART_MS) await runbook.follow('A rank is down', { '--ranks=1': `--ranks=${rank}` });
    }
    return isDone((await systemQuery(admin)).members);
  }, POLL_MS);
}

async function whilePaused<T>(pid: number, work: () => Promise<T>): Promise<T> {
  process.kill(pid, 'SIGSTOP');
  try {
    return await work();
  } finally {
    process.kill(pid, 'SIGCONT');
  }
}

/** Flips one bit in each of some blocks that are not empty. */
async function flipBits(path: string, random: Random): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const content = await file.readFile();
    const blocks = Array.from({ length: content.length / BLOCK_BYTES - 1 }, (_, i) => (i + 1) * BLOCK_BYTES);
    const used = blocks.filter((offset) => content.readBigUInt64LE(offset) !== 0n);
    expect(used.length).toBeGreaterThan(0);
    for (let i = 0; i < FLIPS; i++) {
      const offset = used[random.below(used.length)]! + random.below(BLOCK_BYTES);
      await file.write(Buffer.of(content[offset]! ^ (1 << random.below(8))), 0, 1, offset);
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Flips one bit of a key in each record, and each old copy of a record, that has it. False if there is none. */
async function flipKey(path: string, random: Random): Promise<boolean> {
  const key = KEYS[random.below(KEYS.length)]!;
  const [byte, mask] = [random.below(key.length), 1 << random.below(8)];
  const file = await open(path, 'r+');
  try {
    const content = await file.readFile();
    for (let at = content.indexOf(key); at >= 0; at = content.indexOf(key, at + RECORD_BYTES)) {
      await file.write(Buffer.of(content[at + byte]! ^ mask), 0, 1, at + byte);
    }
    return content.includes(key);
  } finally {
    await file.close();
  }
}

function engineOf({ temp }: ChaosWorld, { server }: Victim): number {
  const [pid] = temp.system.enginePids(server);
  if (pid === undefined) throw new Error(`server ${server} runs no engine`);
  return pid;
}
