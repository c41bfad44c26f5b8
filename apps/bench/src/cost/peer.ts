import { setTimeout as sleep } from 'node:timers/promises';

import { cpuSecondsOf, diskCountersOf, writtenBytesOf } from '../measure/host_counters.js';
import type { Redundancy, Workload } from './catalog.js';

const SETTLE = { intervalMs: 200, intervalsMax: 10, busyCores: 0.2 };

export interface PeerOptions {
  /** An existing directory for the peer's storage. */
  readonly dir: string;
  /** Engines with one target each, or OSDs. */
  readonly engines: number;
  readonly inFlight: number;
  readonly warmUp: number;
  readonly seconds: number;
  readonly signal: AbortSignal;
}

/** Cumulative counters. One that a peer cannot measure is undefined. */
export interface Counters {
  readonly seconds: number;
  readonly operations: number;
  readonly clientCpuSeconds?: number | undefined;
  readonly serverCpuSeconds?: number | undefined;
  readonly messages?: number | undefined;
  readonly logFlushes?: number | undefined;
  readonly writtenBytes?: number | undefined;
  readonly diskFlushes?: number | undefined;
  readonly diskBytes?: number | undefined;
}

export interface Measurement {
  /** When the warm-up began. */
  readonly start?: Pick<Counters, 'seconds' | 'operations'>;
  readonly before: Counters;
  readonly after: Counters;
  readonly roundTrips?: number | undefined;
}

/** A storage system under test. `stop` is always called, even if `start` fails. */
export interface Peer {
  supports(redundancy: Redundancy, workload: Workload): boolean;
  start?(redundancies: readonly Redundancy[]): Promise<void>;
  measure(redundancy: Redundancy, workload: Workload): Promise<Measurement>;
  /** Ends the background work of the workloads so far, which would otherwise be charged to the next peer. */
  settle?(): Promise<void>;
  stop?(): Promise<void>;
}

/** The counters that the kernel keeps, which mean the same for every peer. */
export function kernelCounters(clientPid: number, serverPids: readonly number[], dir: string): Omit<Counters, 'operations'> {
  return {
    seconds: performance.now() / 1000,
    clientCpuSeconds: cpuSecondsOf([clientPid]),
    serverCpuSeconds: cpuSecondsOf(serverPids),
    writtenBytes: writtenBytesOf(serverPids),
    ...diskCountersOf(dir),
  };
}

/** Waits until the processes are nearly idle, for at most two seconds. */
export async function untilIdle(pids: readonly number[]): Promise<void> {
  for (let i = 0; i < SETTLE.intervalsMax; i++) {
    const before = cpuSecondsOf(pids);
    await sleep(SETTLE.intervalMs);
    if (cpuSecondsOf(pids) - before < (SETTLE.busyCores * SETTLE.intervalMs) / 1000) return;
  }
}
