import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { findFreePorts } from '@daos/gurt';
import { Client, credentials } from '@grpc/grpc-js';

import type { PerfCluster } from '../rdb/rdb_cluster.js';

const START_MS_MAX = 20_000;
const PUT = '/etcdserverpb.KV/Put';

/** The reference of rdb_perf: etcd with as many members, each a process on the loopback interface; its leader is asked. */
export class EtcdCluster implements PerfCluster {
  private constructor(
    private readonly processes: readonly ChildProcess[],
    private readonly client: Client,
  ) {}

  static async start(dir: string, memberCount: number): Promise<EtcdCluster> {
    const port = await findFreePorts(2 * memberCount);
    const urls = Array.from({ length: 2 * memberCount }, (_, i) => `http://127.0.0.1:${port + i}`);
    const peers = urls.slice(memberCount);
    const all = peers.map((url, i) => `m${i}=${url}`).join(',');
    const processes = peers.map((peer, i) => {
      const client = urls[i] ?? '';
      return spawn(
        'etcd',
        [
          '--name',
          `m${i}`,
          '--data-dir',
          join(dir, `etcd-${i}`),
          '--initial-cluster',
          all,
          '--initial-cluster-state',
          'new',
          '--listen-peer-urls',
          peer,
          '--initial-advertise-peer-urls',
          peer,
          '--listen-client-urls',
          client,
          '--advertise-client-urls',
          client,
          '--log-level',
          'error',
        ],
        { stdio: 'ignore' },
      );
    });
    try {
      const leader = await leaderOf(urls.slice(0, memberCount));
      return new EtcdCluster(processes, new Client(leader.replace('http://', ''), credentials.createInsecure()));
    } catch (error) {
      for (const process of processes) process.kill('SIGKILL');
      throw error;
    }
  }

  update(key: Uint8Array, value: Uint8Array): Promise<unknown> {
    const request = Buffer.concat([protoBytes(1, key), protoBytes(2, value)]);
    return new Promise((resolve, reject) => {
      this.client.makeUnaryRequest(
        PUT,
        (bytes: Buffer) => bytes,
        (bytes) => bytes,
        request,
        (error, reply) => {
          if (error) reject(error);
          else resolve(reply);
        },
      );
    });
  }

  async stop(): Promise<void> {
    this.client.close();
    await Promise.all(
      this.processes.map(async (process) => {
        const exit = once(process, 'exit');
        process.kill('SIGKILL');
        await exit;
      }),
    );
  }
}

/** A field of type bytes as protobuf has it. */
function protoBytes(field: number, bytes: Uint8Array): Buffer {
  const head = [(field << 3) | 2];
  let length = bytes.length;
  for (; length > 0x7f; length >>>= 7) head.push((length & 0x7f) | 0x80);
  return Buffer.concat([Buffer.of(...head, length), bytes]);
}

/** URL of the member that leads, once there is one. */
async function leaderOf(urls: readonly string[]): Promise<string> {
  for (const deadline = Date.now() + START_MS_MAX; Date.now() < deadline; await sleep(100)) {
    for (const url of urls) {
      const status = await statusOf(url);
      if (status?.leader !== undefined && status.leader !== '0' && status.leader === status.header?.member_id) return url;
    }
  }
  throw new Error(`etcd has no leader after ${START_MS_MAX / 1000} s`);
}

async function statusOf(url: string): Promise<{ leader?: string; header?: { member_id?: string } } | undefined> {
  try {
    const reply = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    return (await reply.json()) as { leader?: string };
  } catch {
    return undefined;
  }
}
