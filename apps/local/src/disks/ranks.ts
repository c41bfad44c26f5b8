import { isDaosError, pause } from '@daos/common';
import {
  ControlClient,
  FAULT_ROLLED_BACK,
  formatBytes,
  isFault,
  loadControlConfig,
  poolExtend,
  poolQuery,
  poolQueryTargets,
  storageFormat,
  storageScan,
  systemExclude,
  systemQuery,
  targetStateName,
} from '@daos/control';
import type { SystemMember } from '@daos/proto/mgmt/system';

import { checkFormatted } from '../administrator.js';
import { faultDomainOf } from './layout.js';

const POLL_MS = 100;
const REBUILD_POLL_MS = 500;
export const QUERY = { timeoutMs: 1_000 };
/** For a step that moves no data. */
export const STEP = { timeoutMs: 180_000 };

/** The control API, by the slots of disks. */
export class Ranks implements Disposable {
  private constructor(
    readonly client: ControlClient,
    private readonly signal: AbortSignal,
  ) {}

  /** With `hosts`, it asks only those servers. */
  static async connect(controlConfig: string, signal: AbortSignal, hosts?: readonly string[]): Promise<Ranks> {
    const config = await loadControlConfig(controlConfig);
    return new Ranks(new ControlClient({ ...config, hostlist: [...(hosts ?? config.hostlist)] }, { signal }), signal);
  }

  /** The members of these slots; none while the management service does not respond. */
  async peek(slots: readonly number[]): Promise<(SystemMember | undefined)[]> {
    const found = await systemQuery(this.client, { failOnUnavailable: true }, QUERY).catch((error: unknown) => {
      if (isFault(error, FAULT_ROLLED_BACK)) throw error;
      return undefined;
    });
    return slots.map((slot) => memberIn(found?.members ?? [], slot));
  }

  /** Unlike `peek`, it waits for the management service. */
  async membersOf(slots: readonly number[]): Promise<(SystemMember | undefined)[]> {
    const { members } = await systemQuery(this.client, {}, STEP);
    return slots.map((slot) => memberIn(members, slot));
  }

  async rankOf(slot: number): Promise<number | undefined> {
    return (await this.membersOf([slot]))[0]?.rank;
  }

  async until(what: () => string, isReached: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + STEP.timeoutMs;
    while (!(await isReached())) {
      if (performance.now() > deadlineMs) throw new Error(`gave up waiting for ${what()} after ${STEP.timeoutMs / 1000} s`);
      await pause(POLL_MS, this.signal);
      this.signal.throwIfAborted();
    }
  }

  /** With `rank`, the engine takes over that one, which an interrupted format has got. */
  async format(hosts: readonly string[], rank?: number): Promise<void> {
    const { client } = this;
    await this.until(
      () => 'daos_server to start',
      async () => (await storageScan(client, { hosts })).answers.length === hosts.length,
    );
    if (rank !== undefined) await systemExclude(client, { ranks: String(rank), clear: true });
    checkFormatted(await storageFormat(client, { hosts, replace: rank !== undefined }));
  }

  /** It takes as long as the data does; the pool reverts an extension that fails. */
  async extend(pool: string, rank: number, onProgress: (text: string) => void): Promise<void> {
    if (((await rankStateIn(this.client, pool, rank)) ?? 'new') === 'new') await poolExtend(this.client, pool, [rank], STEP);
    for (;;) {
      const state = await rankStateIn(this.client, pool, rank);
      const { rebuild } = await poolQuery(this.client, pool, ['rebuild'], STEP);
      const { objects = 0n, totalObjects = 0n, bytes = 0n, failure = `rank ${rank} is ${state}` } = rebuild ?? {};
      if (state === 'new') throw new Error(`the rebuild of pool ${pool} has failed: ${failure}`);
      if (state !== 'up' || totalObjects > 0n)
        onProgress(`pool ${pool}: ${objects} of ${totalObjects} objects, ${formatBytes(bytes)} copied`);
      if (state !== 'up') return;
      await pause(REBUILD_POLL_MS, this.signal);
    }
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }
}

/** The targets of a disk change together. Undefined if the pool lacks the rank. */
export async function rankStateIn(client: ControlClient, pool: string, rank: number, options = STEP): Promise<string | undefined> {
  try {
    const [target] = (await poolQueryTargets(client, pool, { rank, targets: [0] }, options)).infos;
    return target && targetStateName(target.state);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    return undefined;
  }
}

function memberIn(members: readonly SystemMember[], slot: number): SystemMember | undefined {
  return members.find(({ faultDomain }) => faultDomain === faultDomainOf(slot));
}
