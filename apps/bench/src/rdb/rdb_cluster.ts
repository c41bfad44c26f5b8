import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

import { cartClient, TAG_SYSTEM, type CartContext, type GroupMember } from '@daos/cart';
import { uuidGenerate } from '@daos/common';

import { RDB_PERF_UPDATE, type MemberGroup, type MemberPlan, type MemberReport } from './rdb_perf_rpc.js';

/** A key-value store of several processes, as the measurement sees it. */
export interface PerfCluster {
  /** Resolves when the update is durable on a majority. */
  update(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  stop(): Promise<void>;
}

/** Replicas of an RDB, each in a process of its own on the loopback interface, and a client of the leader. */
export class RdbCluster implements PerfCluster {
  private constructor(
    private readonly processes: readonly ChildProcess[],
    private readonly client: CartContext,
    private readonly leader: number,
  ) {}

  static async start(dir: string, replicaCount: number): Promise<RdbCluster> {
    const uuid = uuidGenerate();
    const processes = Array.from({ length: replicaCount }, () =>
      fork(new URL('./rdb_member.js', import.meta.url), { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }),
    );
    const members: GroupMember[] = await Promise.all(
      processes.map(async (process, rank) => {
        const plan: MemberPlan = { dir, uuid, rank, replicaCount };
        process.send(plan);
        const report = await reportOf(process);
        return { rank, uri: 'uri' in report ? report.uri : '' };
      }),
    );
    const leading = Promise.race(processes.map(reportOf));
    const group: MemberGroup = { members };
    for (const process of processes) process.send(group);
    const report = await leading;
    const client = cartClient();
    client.setGroup(members);
    return new RdbCluster(processes, client, 'leads' in report ? report.leads : 0);
  }

  update(key: Uint8Array, value: Uint8Array): Promise<unknown> {
    return this.client.call({ rank: this.leader, tag: TAG_SYSTEM }, RDB_PERF_UPDATE, { key, value });
  }

  async stop(): Promise<void> {
    await this.client.close();
    await Promise.all(
      this.processes.map(async (process) => {
        const exit = once(process, 'exit');
        process.disconnect();
        await exit;
      }),
    );
  }
}

async function reportOf(process: ChildProcess): Promise<MemberReport> {
  const failed = once(process, 'exit').then(([code]) => {
    throw new Error(`a replica exited with code ${String(code)}`);
  });
  const [message] = (await Promise.race([once(process, 'message'), failed])) as [MemberReport];
  return message;
}
