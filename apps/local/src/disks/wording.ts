// Commands and messages in the terms of the user, who knows disks and no ranks.
import { isAbsolute } from 'node:path';

import { shellWord } from '@daos/gurt/internal';

import { LOOPBACK } from '../network.js';
import { startCommand } from '../start_options.js';
import { nameOf, type DiskRecord } from './record.js';

const RANKS_RE = /\branks? (\d+(?:, ?\d+)*)/g;
const ADDRESS_RE = new RegExp(`\\b${LOOPBACK.address.replaceAll('.', '\\.')}:(\\d+)`, 'g');

type Names = Pick<DiskRecord, 'membership' | 'places' | 'servers'>;

/** Replaces the ranks and control addresses in a message of the servers. */
export function inDiskTerms(text: string, record: Names): string {
  const disksAt = (slots: readonly number[], original: string): string =>
    slots.includes(-1) ? original : `${slots.length > 1 ? 'disks' : 'disk'} ${listOf(slots.map((slot) => nameOf(record, slot)))}`;
  const slotOf = (rank: string): number => record.membership.members.findIndex((member) => member.rank === Number(rank));
  return text
    .replace(RANKS_RE, (all, ranks: string) => disksAt(ranks.split(',').map(slotOf), all))
    .replace(ADDRESS_RE, (all, port: string) => disksAt([record.servers.findIndex((server) => server.port === Number(port))], all));
}

export function listOf(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}

/** It names the survivors, because the user's own command line may be older than a replacement. */
export function resumeCommand(dir: string, survivors: readonly string[], acceptsLoss = false): string {
  return startCommand(dir, [...survivors.flatMap((path) => ['--disk', path]), '--degraded', ...(acceptsLoss ? ['--accept-loss'] : [])]);
}

export function replaceCommand(dir: string, disk: string): string {
  return `daos_local disk replace ${shellWord(disk)}${isAbsolute(disk) ? '' : ' NEW'} --dir ${shellWord(dir)}`;
}
