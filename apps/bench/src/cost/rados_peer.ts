import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

import { pollUntil } from '@daos/gurt';

import { sumOf } from '../measure/host_counters.js';
import { workingSetOf, type Redundancy, type Workload } from './catalog.js';
import { CephCluster, type PerfDump } from '../references/ceph_cluster.js';
import { kernelCounters, untilIdle, type Counters, type Measurement, type Peer, type PeerOptions } from './peer.js';

const MODES: Partial<Record<Workload['kind'], 'write' | 'rand'>> = { write: 'write', put: 'write', read: 'rand', get: 'rand' };
const CLIENT = 'client.admin';
/** The client is killed when it has been measured. This ends it if the benchmark itself is killed. */
const CLIENT_GRACE_SECONDS = 180;
/** With this many replies, the placement groups of a new pool are active: one that is not would have stalled all requests in flight. */
const STEADY = { replies: 100, everyMs: 100, timeoutMs: 120_000 };

/** A temporary Ceph cluster under the load of `rados bench`. Counters are sampled while that runs, which excludes its start. */
export class RadosPeer implements Peer {
  private readonly cluster: CephCluster;

  constructor(private readonly options: PeerOptions) {
    this.cluster = new CephCluster(options.dir, options.signal);
  }

  supports(_: Redundancy, { kind, batch }: Workload): boolean {
    return kind in MODES && batch === undefined;
  }

  async start(redundancies: readonly Redundancy[]): Promise<void> {
    await this.cluster.start(this.options.engines);
    for (const redundancy of redundancies) await this.cluster.createPool(redundancy);
  }

  async measure(redundancy: Redundancy, workload: Workload): Promise<Measurement> {
    const { inFlight, warmUp, seconds, signal } = this.options;
    const secondsMax = Math.ceil(warmUp + seconds) + CLIENT_GRACE_SECONDS;
    const bench = ['-p', redundancy.name, '-t', `${inFlight}`, '--run-name', workload.name, 'bench', `${secondsMax}`];
    const write = [...bench, 'write', '-b', `${workload.bytes}`, '--no-cleanup'];
    const isRead = MODES[workload.kind] === 'rand';
    if (isRead) await this.cluster.run('rados', ...write, '--max-objects', `${workingSetOf(workload)}`);
    const client = this.cluster.spawn('rados', ...(isRead ? [...bench, 'rand', '--no-verify'] : write));
    try {
      await this.untilSteady(client);
      const start = await this.sample(client.pid);
      await sleep(warmUp * 1000, undefined, { signal });
      const before = await this.sample(client.pid);
      await sleep(seconds * 1000, undefined, { signal });
      return { start, before, after: await this.sample(client.pid) };
    } finally {
      await this.cluster.kill(client);
    }
  }

  settle(): Promise<void> {
    return untilIdle(this.cluster.osdPids);
  }

  stop(): Promise<void> {
    return this.cluster.stop();
  }

  private async untilSteady(client: ChildProcess): Promise<void> {
    const isSteady = async (): Promise<boolean> => {
      this.options.signal.throwIfAborted();
      if (client.exitCode !== null) throw new Error(`${client.spawnargs.join(' ')} exited with code ${client.exitCode}`);
      // The admin socket and the counter appear while the client starts.
      const replies = await this.cluster.perfDump(CLIENT).then(repliesOf, () => 0);
      return replies >= STEADY.replies;
    };
    if (!(await pollUntil(isSteady, STEADY))) throw new Error(`RADOS made no progress within ${STEADY.timeoutMs / 1000} s`);
  }

  private async sample(clientPid: number): Promise<Counters> {
    const { cluster } = this;
    const osds = cluster.osdPids.map((_, id) => cluster.perfDump(`osd.${id}`));
    const [client, ...servers] = await Promise.all([cluster.perfDump(CLIENT), ...osds]);
    return {
      ...kernelCounters(clientPid, cluster.osdPids, this.options.dir),
      operations: repliesOf(client),
      messages: sumOf([client, ...servers], (dump) => total(dump, 'AsyncMessenger::Worker', 'msgr_send_messages')),
      logFlushes: sumOf(servers, (dump) => total(dump, 'rocksdb', 'submit_sync_latency')),
    };
  }
}

function repliesOf(client: PerfDump): number {
  return total(client, 'objecter', 'op_reply');
}

/** The sum of a counter over the subsystems whose names have a prefix; NaN if there is none. A latency counts its samples. */
function total(dump: PerfDump, prefix: string, name: string): number {
  const values = Object.entries(dump).flatMap(([subsystem, counters]) => (subsystem.startsWith(prefix) ? (counters[name] ?? []) : []));
  return values.length === 0 ? NaN : sumOf(values, (value) => (typeof value === 'number' ? value : value.avgcount));
}
