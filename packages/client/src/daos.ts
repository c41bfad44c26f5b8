import { DaosError, type Uuid } from '@daos/common';
import { dcDebugAddMark, dcDebugSetParams } from '@daos/mgmt/dc';
import { dcPoolConnect, dcPoolGlobal2Local, type DcPool } from '@daos/pool/dc';

import { sayHowToGetAccess } from './access.js';
import { agentDirOf } from './agent.js';
import { ClientPool, poolAdvice } from './pool.js';
import { ClientSystem } from './system.js';
import type { Daos, DaosInitOptions, OpOptions, Pool, SystemInfo } from './types.js';

const SYSTEM_DEFAULT = 'daos_server';
const SYSTEM_NAME_MAX = 15;
/**
 * A system that has not closed this process's handles by then is taken for gone; the agent has them closed when the process ends. When a
 * pool's metadata loses its leader, it is served again after up to 11 s.
 */
const CLOSE_TIMEOUT_MS = 15_000;

/**
 * Attaches this process to a DAOS system through the daos_agent of its host. Throws DER_AGENT_COMM when no agent
 * answers (the message says where it was looked for), DER_UNREACH when the system has no engine, DER_INVAL for a system
 * name that is none.
 */
export async function daosInit(options: DaosInitOptions = {}): Promise<Daos> {
  const name = options.system ?? SYSTEM_DEFAULT;
  if (name.length === 0 || name.length > SYSTEM_NAME_MAX) {
    throw new DaosError('INVAL', `system name "${name}" must have 1 to ${SYSTEM_NAME_MAX} characters`);
  }
  return new ClientDaos(await ClientSystem.attach(name, agentDirOf(options.agentDir)));
}

/** As `daosInit`, for a holder of the agent's key: pools get `credential` instead of the agent's. */
export async function daosInitAs(credential: Uint8Array, agentDir: string): Promise<Daos> {
  return new ClientDaos(await ClientSystem.attach(SYSTEM_DEFAULT, agentDir, { credential }));
}

/** This process's attachment to a system. */
class ClientDaos implements Daos {
  private closed = false;
  private readonly pools = new Set<ClientPool>();

  constructor(private readonly attached: ClientSystem) {}

  get system(): string {
    return this.attached.name;
  }

  systemInfo(): SystemInfo {
    this.check();
    return this.attached.info();
  }

  async poolConnect(labelOrUuid: string, options: { mode?: 'ro' | 'rw' | 'ex'; reconnect?: boolean } & OpOptions = {}): Promise<Pool> {
    this.check();
    const dc = await dcPoolConnect(this.attached, labelOrUuid, { mode: 'rw', ...options }).catch(
      sayHowToGetAccess((entry) => poolAdvice(entry, labelOrUuid)),
    );
    return this.opened(dc);
  }

  poolFromGlobal(handle: Uint8Array): Pool {
    this.check();
    return this.opened(dcPoolGlobal2Local(this.attached, handle));
  }

  async poolList(options: OpOptions = {}): Promise<{ uuid: Uuid; label: string; serviceRanks: number[] }[]> {
    this.check();
    return this.attached.listPools(options);
  }

  async debugSetParams(
    param: 'failLoc' | 'failValue' | 'failNum',
    value: number,
    options: OpOptions & { rank?: number; extra?: number } = {},
  ): Promise<void> {
    this.check();
    await dcDebugSetParams(this.attached.cart, this.attached.ranks(), param, value, options);
  }

  async debugAddMark(mark: string, options: OpOptions = {}): Promise<void> {
    this.check();
    await dcDebugAddMark(this.attached.cart, this.attached.ranks(), mark, options);
  }

  /**
   * Closes what is still open and the connections. The first error is thrown after all was tried; DER_TIMEDOUT when the system
   * does not answer within seconds: nothing is open any more then, either.
   */
  async close(): Promise<void> {
    this.check();
    this.closed = true;
    let isLate = false;
    // what waits for an answer fails with the connections
    const giveUp = (): void => {
      isLate = true;
      void this.attached.close();
    };
    const timer = setTimeout(giveUp, CLOSE_TIMEOUT_MS);
    const closing = await Promise.allSettled([...this.pools].map((pool) => pool.close()));
    clearTimeout(timer);
    await this.attached.close();
    const failed = closing.find((outcome) => outcome.status === 'rejected');
    if (failed && isLate) {
      const seconds = CLOSE_TIMEOUT_MS / 1000;
      throw new DaosError('TIMEDOUT', `system "${this.system}" did not close the open pools within ${seconds} s`, { cause: failed.reason });
    }
    if (failed) throw failed.reason;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.closed) await this.close();
  }

  private opened(dc: DcPool): Pool {
    const pool = new ClientPool(dc, this.attached.meter, (closed) => {
      this.pools.delete(closed);
    });
    this.pools.add(pool);
    return pool;
  }

  private check(): void {
    if (this.closed) throw new DaosError('UNINIT', 'this connection to the DAOS system was closed');
  }
}
