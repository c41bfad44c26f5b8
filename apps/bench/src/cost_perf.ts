import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { Command } from 'commander';

import { REDUNDANCIES, WORKLOADS, type Redundancy, type Workload } from './cost/catalog.js';
import { CEPH_PROGRAMS } from './references/ceph_cluster.js';
import { costRecord, type CostRecord, type PeerName } from './cost/cost_record.js';
import { costTable } from './cost/cost_table.js';
import { DaosPeer } from './cost/daos_peer.js';
import { DiskPeer } from './cost/disk_peer.js';
import type { Peer, PeerOptions } from './cost/peer.js';
import { RadosPeer } from './cost/rados_peer.js';
import { withInterruption } from './measure/interruption.js';
import { wholeNumber, listOf, namesOf, positiveSeconds } from './measure/options.js';
import { isInstalled } from './measure/program.js';

interface PeerKind {
  readonly name: PeerName;
  readonly programs: readonly string[];
  readonly create: (options: PeerOptions) => Peer;
}

export const PEERS: readonly PeerKind[] = [
  { name: 'daos', programs: [], create: (options) => new DaosPeer(options) },
  { name: 'rados', programs: CEPH_PROGRAMS, create: (options) => new RadosPeer(options) },
  { name: 'disk', programs: [], create: (options) => new DiskPeer(options) },
];

export interface CostOptions extends Omit<PeerOptions, 'signal'> {
  readonly classes?: readonly Redundancy[];
  readonly workloads?: readonly Workload[];
  readonly peers?: readonly PeerKind[];
  readonly json?: boolean;
}

export function costProgram(): Command {
  return new Command('cost_perf')
    .description('Measures the rate and cost of operations on a temporary system, beside Ceph RADOS and the raw disk.')
    .option('--classes <list>', `redundancy: ${namesOf(REDUNDANCIES)} (default: all)`, listOf(REDUNDANCIES))
    .option('--workloads <list>', `${namesOf(WORKLOADS)} (default: all)`, listOf(WORKLOADS))
    .option('--peers <list>', `${namesOf(PEERS)} (default: those that are installed)`, listOf(PEERS))
    .option('--engines <n>', 'number of engines, each with one target, and of OSDs', wholeNumber, 5)
    .option('--in-flight <n>', 'number of concurrent calls', wholeNumber, 16)
    .option('--seconds <s>', 'measured time of each row', positiveSeconds, 3)
    .option('--warm-up <s>', 'time for which each row runs before it is measured', positiveSeconds, 5)
    .option('--dir <dir>', 'directory on the disk to measure', tmpdir())
    .option('--json', 'print one JSON object per row, as soon as it is measured');
}

export async function main(argv: readonly string[]): Promise<void> {
  const options = costProgram()
    .parse([...argv])
    .opts<CostOptions>();
  const records: CostRecord[] = [];
  try {
    await withInterruption(async (signal) => {
      for await (const record of measureCosts(options, signal)) {
        records.push(record);
        if (options.json) process.stdout.write(`${JSON.stringify(record)}\n`);
        else process.stderr.write(`${record.class} ${record.workload} ${record.peer}: ${Math.round(record.ops_per_s)}/s\n`);
      }
    });
  } finally {
    if (!options.json && records.length > 0) process.stdout.write(`${costTable(records)}\n`);
  }
}

/** The peers take turns class by class, so that a drift in the machine's speed affects them alike. */
export async function* measureCosts(options: CostOptions, signal: AbortSignal): AsyncGenerator<CostRecord> {
  const { classes = REDUNDANCIES, workloads = WORKLOADS } = options;
  checkEngines(options.engines, classes, workloads);
  const kinds = installedPeers(options.peers);
  const root = await mkdtemp(join(resolve(options.dir), 'cost-'));
  const peers = kinds
    .map(({ name, create }) => ({ name, peer: create({ ...options, dir: join(root, name), signal }) }))
    .filter(({ peer }) => classes.some((redundancy) => workloads.some((workload) => peer.supports(redundancy, workload))));
  try {
    if (peers.length === 0) throw new Error(`the selected classes and workloads cannot be measured for ${namesOf(kinds)}`);
    for (const { name, peer } of peers) {
      await mkdir(join(root, name));
      await peer.start?.(classes);
    }
    for (const redundancy of classes) {
      for (const { name, peer } of peers) {
        for (const workload of workloads.filter((candidate) => peer.supports(redundancy, candidate))) {
          yield costRecord(name, redundancy, workload, options, await peer.measure(redundancy, workload));
        }
        await peer.settle?.();
      }
    }
  } finally {
    await Promise.allSettled(peers.map(async ({ peer }) => peer.stop?.()));
    await rm(root, { recursive: true, force: true });
  }
}

function checkEngines(engines: number, classes: readonly Redundancy[], workloads: readonly Workload[]): void {
  for (const { name, dataShards, extraShards } of classes) {
    const shards = dataShards + extraShards;
    if (shards > engines) throw new Error(`${name} needs ${shards} engines; raise --engines, or select other --classes`);
  }
  if (engines < 2 && workloads.some(({ kind }) => kind === 'tx')) {
    throw new Error('tx needs 2 engines; raise --engines, or select other --workloads');
  }
}

/** A peer that is not installed is skipped, unless it was selected. */
function installedPeers(selected: readonly PeerKind[] | undefined): PeerKind[] {
  return (selected ?? PEERS).filter(({ name, programs }) => {
    const missing = programs.filter((program) => !isInstalled(program)).join(', ');
    if (missing && selected) throw new Error(`${name} needs these programs on the PATH: ${missing}`);
    if (missing) process.stderr.write(`skipping ${name}, which needs: ${missing}\n`);
    return !missing;
  });
}
