import type { Daos } from '@daos/client';
import { CONTAINER_PROPERTIES, PoolProp, isDaosError, retrying } from '@daos/common';
import {
  ControlClient,
  FAULT_ROLLED_BACK,
  deviceReplace,
  engineFailures,
  isFault,
  isUninitialized,
  loadControlConfig,
  poolCreate,
  poolList,
  poolResize,
  smdQuery,
  storageFormat,
  systemQuery,
  tierBytesOfShare,
  type PoolCreateParams,
} from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { bucketFormat } from '@daos/s3/internal';

import { ownAccount } from './account/account.js';
import { RollbackWait } from './rollback_wait.js';
import { POOL_SHARE } from './sizes.js';

const POLL_MS = 50;
const CHECK_ENGINES_MS = 500;
const CALL_TIMEOUT_MS = 5_000;
/** An agent has its socket before it listens there, and may lose the processor in between. */
const AGENT_LISTENS_WITHIN_MS = 30_000;
/** With the default, `rw`, the owner's group could destroy every container. */
const POOL_ACL = ['A::OWNER@:rw', 'A:G:GROUP@:rc'];

/** What a new system needs of its administrator and first user: format, pool, container. */
export class Administrator implements Disposable {
  private checkDueMs = performance.now() + CHECK_ENGINES_MS;

  private constructor(
    private readonly client: ControlClient,
    private readonly controller: AbortController,
  ) {}

  static async connect(controlConfig: string): Promise<Administrator> {
    const controller = new AbortController();
    return new Administrator(new ControlClient(await loadControlConfig(controlConfig), { signal: controller.signal }), controller);
  }

  rollbackWait(onStep?: (step: string) => void): RollbackWait {
    return new RollbackWait(this.client, this.controller.signal, onStep);
  }

  /** True when the servers wait for a format; returns as soon as every one of them has answered either way. Throws as `waitJoined`. */
  async needsFormat(deadline: number): Promise<boolean> {
    const { config } = this.client;
    const answers = await Promise.all(
      config.hostlist.map(async (host) => {
        using one = new ControlClient({ ...config, hostlist: [host] }, { signal: this.controller.signal });
        return this.waitsForFormat(one, deadline);
      }),
    );
    return answers.some(Boolean);
  }

  private async waitsForFormat(server: ControlClient, deadline: number): Promise<boolean> {
    for (;;) {
      try {
        await systemQuery(server, { failOnUnavailable: true }, { timeoutMs: CALL_TIMEOUT_MS });
        return false;
      } catch (error) {
        if (isUninitialized(error)) return true;
        if (isFault(error, FAULT_ROLLED_BACK)) return false;
        if (Date.now() > deadline) throw error;
      }
      this.controller.signal.throwIfAborted();
      await this.checkEngines();
      await sleep(POLL_MS);
    }
  }

  async format(): Promise<void> {
    checkFormatted(await storageFormat(this.client));
  }

  /** Waits until so many ranks have joined. Throws when one of the engines has failed for good. */
  async waitJoined(count: number, deadline: number): Promise<void> {
    for (;;) {
      let states: string;
      try {
        const { members, retiredRanks } = await systemQuery(this.client, { failOnUnavailable: true }, { timeoutMs: CALL_TIMEOUT_MS });
        const awaited = retiredRanks.length > 0 ? Math.min(members.length, count) : count;
        if (members.filter((member) => member.state === 'joined').length >= awaited) return;
        states = members.map((member) => `rank ${member.rank} ${member.state}`).join(', ');
      } catch (error) {
        if (isFault(error, FAULT_ROLLED_BACK)) throw error;
        states = errorMessage(error);
      }
      this.controller.signal.throwIfAborted();
      await this.checkEngines();
      if (Date.now() > deadline) throw new Error(`the engines did not join in time: ${states}`);
      await sleep(POLL_MS);
    }
  }

  private async checkEngines(): Promise<void> {
    if (performance.now() < this.checkDueMs) return;
    this.checkDueMs = performance.now() + CHECK_ENGINES_MS;
    const [failure] = await engineFailures(this.client, { timeoutMs: CALL_TIMEOUT_MS });
    if (failure !== undefined) throw new Error(`an engine did not start: ${failure}`);
  }

  /**
   * Warns of faulty devices. Without any working one the system cannot start, so nobody could run `dmg` to return them: they are returned
   * here. Throws why one cannot serve.
   */
  async checkDevices(onStep?: (step: string) => void): Promise<void> {
    const { answers } = await smdQuery(this.client, { about: 'devices' });
    const used = answers
      .flatMap(({ host, response }) => response.ranks.flatMap(({ devices }) => devices.map((device) => ({ ...device, host }))))
      .filter(({ tgtIds }) => tgtIds.length > 0);
    const faulty = used.filter(({ problem }) => problem !== undefined);
    for (const { host, uuid, rank, problem } of faulty) {
      onStep?.(`WARNING: device ${uuid} of rank ${rank} does not work: ${problem}`);
      if (faulty.length < used.length) continue;
      const [failed] = (await deviceReplace(this.client, uuid, uuid, { hosts: [host] })).errors.entries();
      if (failed) throw new Error(`the data of rank ${rank} cannot be used: ${failed.text}`);
      onStep?.(`device ${uuid} is back in service`);
    }
  }

  /** For other steps of a start, which end with it. */
  get control(): { client: ControlClient; signal: AbortSignal } {
    return { client: this.client, signal: this.controller.signal };
  }

  async hasPool(label: string): Promise<boolean> {
    const { pools } = await poolList(this.client, { noQuery: true });
    return pools.some((pool) => pool.label === label);
  }

  /** Without a size, the pool takes most of the storage. */
  async createPool(
    label: string,
    size?: Pick<PoolCreateParams, 'totalBytes' | 'tierRatio' | 'tierBytes'>,
    redundancyFactor?: number,
  ): Promise<void> {
    const owner = await ownAccount();
    await poolCreate(this.client, {
      user: `${owner.user}@`,
      userGroup: `${owner.group}@`,
      acl: POOL_ACL,
      properties: [
        { number: POOL_LABEL_PROPERTY, value: { $case: 'strval', value: label } },
        ...(redundancyFactor === undefined
          ? []
          : [{ number: PoolProp.REDUN_FAC, value: { $case: 'numval', value: BigInt(redundancyFactor) } } as const]),
      ],
      ...(size ?? { tierBytes: await tierBytesOfShare(this.client, POOL_SHARE) }),
      shareTiers: true,
    });
  }

  async resizePool(label: string, totalBytes: bigint): Promise<void> {
    // The storage of each engine is sized for its share, whichever ranks are excluded at this start.
    await poolResize(this.client, label, { totalBytes, countsAllRanks: true });
  }

  /** Raises each tier that is smaller. False if the data tier is larger. */
  async growPool(label: string, [metadata, data]: readonly [bigint, bigint]): Promise<boolean> {
    const raise = (tierBytes: bigint[]): Promise<boolean> =>
      poolResize(this.client, label, { tierBytes }).then(
        () => true,
        (error: unknown) => {
          if (!isDaosError(error, 'INVAL')) throw error;
          return false;
        },
      );
    return (await raise([metadata, data])) || raise([0n, data]);
  }

  /** Ends what is still waiting for an answer. */
  [Symbol.dispose](): void {
    this.controller.abort(new Error('the system is stopping'));
    this.client[Symbol.dispose]();
  }
}

export function checkFormatted({ answers, errors }: Awaited<ReturnType<typeof storageFormat>>): void {
  const refused = answers.flatMap(({ response }) => [...response.mrets, ...response.crets]).find(({ state }) => state?.error)?.state;
  const failure = errors.entries()[0]?.text ?? (refused && [refused.error, refused.info].filter(Boolean).join(': '));
  if (failure) throw new Error(`formatting the storage failed: ${failure}`);
}

/** DAOS_PROP_PO_LABEL. */
const POOL_LABEL_PROPERTY = 1;

/** A client of an agent that has just started. */
export async function reachAgent(agentDir: string, signal?: AbortSignal): Promise<Daos> {
  const { daosInit } = await import('@daos/client');
  const mayPass = (error: unknown): boolean => isDaosError(error, 'AGENT_COMM') && !signal?.aborted;
  const rules = { pauses: { nextMs: () => POLL_MS }, timeoutMs: AGENT_LISTENS_WITHIN_MS, mayPass };
  return retrying(rules, () => daosInit({ agentDir }));
}

/** Creates a POSIX container unless the label is taken. */
export async function ensureContainer(agentDir: string, poolLabel: string, label: string): Promise<void> {
  const { dfsContCreate, isDfsError } = await import('@daos/dfs');
  const daos = await reachAgent(agentDir);
  try {
    const pool = await daos.poolConnect(poolLabel, { mode: 'rw' });
    const containers = await pool.contList();
    if (containers.some((container) => container.label === label)) return;
    await dfsContCreate(pool, { label, ...(await bucketFormat(pool)) }).catch((error: unknown) => {
      if (!isDfsError(error, 'EEXIST')) throw error;
    });
  } finally {
    await daos.close();
  }
}

/** Sets a container's `snap_schedule` unless it has that value: a change would hide the snapshots that were missed before it. */
export async function ensureSchedule(agentDir: string, poolLabel: string, label: string, schedule: string): Promise<void> {
  const { value } = CONTAINER_PROPERTIES.parse('snap_schedule', schedule, 'set');
  await using daos = await reachAgent(agentDir);
  const container = await (await daos.poolConnect(poolLabel, { mode: 'ro' })).contOpen(label, { mode: 'rw' });
  const [present] = await container.getProps(['snap_schedule']);
  if (present?.value !== value) await container.setProps({ snap_schedule: value });
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
