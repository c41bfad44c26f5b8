import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { z } from 'zod';

import { readState, writeState } from '../state_file.js';
import { membershipSchema, parseJson } from './label.js';

const VERSION = 1;
const count = z.int().positive();
const placeSchema = z.object({ path: z.string(), mountPoint: z.string(), isAside: z.boolean().optional() });
const recordSchema = z.object({
  version: z.literal(VERSION),
  /** The directory for which it was written. */
  dir: z.string(),
  membership: membershipSchema,
  /** By slot. Null for a disk that this host has never seen. */
  places: z.array(placeSchema.nullable()),
  /** By slot: why the running system does not use a disk. */
  outages: z.record(z.string(), z.string()).optional(),
  /** Why the last run has ended, or waits. It holds while the same slots have problems. */
  verdict: z.object({ text: z.string(), next: z.string(), out: z.array(z.int()) }).optional(),
  servers: z.array(z.object({ port: count, engines: z.array(z.object({ targets: count, fabricPort: count })).readonly() })).readonly(),
});

export type Place = z.infer<typeof placeSchema>;
/** What the system's directory remembers of its disks. A start that names the disks can do without it. */
export type DiskRecord = Omit<z.infer<typeof recordSchema>, 'version'>;

export function recordPath(dir: string): string {
  return join(dir, 'disks.json');
}

export function hasDisks(dir: string): boolean {
  return existsSync(recordPath(dir));
}

/** Undefined if it is missing or damaged. */
export function readRecord(dir: string): DiskRecord | undefined {
  return recordSchema.safeParse(parseJson(readState(recordPath(dir)))).data;
}

export function writeRecord(record: DiskRecord): Promise<void> {
  return writeState(recordPath(record.dir), `${JSON.stringify({ version: VERSION, ...record })}\n`, 0o644);
}

/** What messages and commands call a disk. */
export function nameOf({ places }: Pick<DiskRecord, 'places'>, slot: number): string {
  return places[slot]?.path ?? `disk${slot}`;
}
