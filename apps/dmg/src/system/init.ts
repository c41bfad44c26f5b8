import { HostList, describeError, storageFormat, storageScan, systemQuery, type ControlClient } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { pollUntil } from '@daos/gurt';
import type { SystemMember } from '@daos/proto/mgmt/system';

import { failAs, withControl } from '../session.js';
import { formatFailures } from '../storage/format.js';

const TIMEOUT_SECONDS_DEFAULT = 600;
const POLL_MS = 250;
const CALL = { timeoutMs: 5_000 };
/** The rank of storage whose engine has never joined. */
const RANK_NONE = 0xffff_ffff;

/** The formatted storage of one engine. Servers of earlier releases report no UUID. */
interface Storage {
  readonly host: string;
  readonly rank: number;
  readonly uuid: string;
}

/**
 * `dmg system init`: formats the servers that are new, and waits until all have joined. It can be interrupted and repeated at any time.
 *
 * An empty disk looks the same on a new server as on one that has lost its data. So nothing is formatted until every server has
 * replied, and then only if no server has a rank yet, or if every rank of the running system still has its storage.
 */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { timeout, existing } = context.options;
  const seconds = typeof timeout === 'number' ? timeout : TIMEOUT_SECONDS_DEFAULT;
  const formatted: string[] = [];
  await withControl(context, async (client) => {
    const format = async (hosts: readonly string[]): Promise<void> => {
      const failures = formatFailures(await storageFormat(client, { hosts }));
      if (failures.length > 0) throw new Error(failures.join('; '));
      formatted.push(...hosts);
      context.io.print(`Formatted ${HostList.of(hosts)}\n`);
    };
    let awaited: string | undefined;
    const isDone = async (): Promise<boolean> => {
      const next = await advance(client, format, existing === true);
      if (next !== undefined && next !== awaited) context.io.print(`Waiting for ${next}\n`);
      awaited = next;
      return next === undefined;
    };
    if (!(await pollUntil(isDone, { everyMs: POLL_MS, timeoutMs: seconds * 1000 }))) {
      throw new Error(`timed out after ${seconds} s, waiting for ${awaited}`);
    }
  }).catch(failAs('system init failed'));
  context.io.print('All servers have joined the system\n');
  return { json: { formatted } };
}

/** Takes the next step. Returns what to wait for, or undefined when the system is complete. */
async function advance(
  client: ControlClient,
  format: (hosts: readonly string[]) => Promise<void>,
  mustExist: boolean,
): Promise<string | undefined> {
  const { answers, errors } = await storageScan(client, CALL);
  const silent = errors.entries().map(({ hosts, short }) => `${hosts} (${short})`);
  if (silent.length > 0) return silent.join(', ');
  const storage = answers.flatMap(({ host, response }) =>
    (response.scm?.namespaces ?? []).flatMap(({ uuid, mount }): Storage[] => (mount ? [{ host, uuid, rank: mount.rank }] : [])),
  );
  const empty = answers.map(({ host }) => host).filter((host) => !storage.some((one) => one.host === host));
  const twice = storage.find(({ uuid }, index) => uuid !== '' && storage.findIndex((other) => other.uuid === uuid) < index);
  if (twice) return `DNS: ${twice.host} leads to the same server as another name`;

  if (mustExist && storage.length === 0) {
    throw new Error(
      'the storage of all servers is empty; nothing was formatted: attach the original disks, or create a new system by running ' +
        '`dmg system init` without --existing',
    );
  }

  let members: readonly SystemMember[] = [];
  let retiredRanks: readonly number[] = [];
  if (storage.some(({ rank }) => rank !== RANK_NONE)) {
    try {
      ({ members, retiredRanks } = await systemQuery(client, {}, CALL));
    } catch (error) {
      const untouched = empty.length > 0 ? `; the empty storage of ${HostList.of(empty)} is not formatted without it` : '';
      return `the management service of the existing system (${describeError(error)})${untouched}`;
    }
  }
  if (empty.length > 0) {
    refuseLostStorage(members, storage, empty);
    await format(empty);
  }
  const hasJoined = (one: Storage): boolean =>
    retiredRanks.includes(one.rank) || members.some((member) => owns(member, one) && (member.state === 'joined' || hasLeft(member)));
  const absent = [...empty, ...storage.filter((one) => !hasJoined(one)).map(({ host }) => host)];
  return absent.length === 0 ? undefined : `the engines of ${HostList.of(absent).uniq()} to join`;
}

function refuseLostStorage(members: readonly SystemMember[], storage: readonly Storage[], empty: readonly string[]): void {
  const lost = members.filter((member) => !hasLeft(member) && !storage.some((one) => owns(member, one)));
  if (lost.length === 0) return;
  const ranks = lost.map(({ rank, faultDomain }) => `${rank} (${faultDomain})`).join(', ');
  throw new Error(
    `the storage of ${HostList.of(empty)} is empty, and no server has the storage of rank ${ranks}; nothing was formatted: ` +
      'attach the original disk, or exclude the rank from its pools and run `dmg storage format --replace -l HOST`, ' +
      'which loses the data that no other rank has',
  );
}

function owns(member: SystemMember, { uuid, rank }: Storage): boolean {
  return uuid === '' ? rank === member.rank : uuid === member.uuid;
}

function hasLeft({ state }: SystemMember): boolean {
  return state === 'adminexcluded';
}
