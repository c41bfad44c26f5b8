import { daosInit, type Daos, type Pool } from '@daos/client';

/** The DAOS system, attached at the first call: the agent and the servers may start later than the controller. */
export class System {
  private attaching: Promise<Daos> | undefined;

  constructor(private readonly name: string | undefined) {}

  /** Each call has a connection of its own, so none outlives a pool or a change of its ACL. DER_NONEXIST. */
  async connect(pool: string): Promise<Pool> {
    return (await this.attach()).poolConnect(pool, { mode: 'rw' });
  }

  /** The UUIDs of all pools. */
  async pools(): Promise<string[]> {
    return (await (await this.attach()).poolList()).map(({ uuid }) => uuid);
  }

  async close(): Promise<void> {
    await this.attaching?.then((daos) => daos.close());
  }

  private attach(): Promise<Daos> {
    return (this.attaching ??= daosInit(this.name === undefined ? {} : { system: this.name }).catch((error: unknown) => {
      this.attaching = undefined;
      throw error;
    }));
  }
}
