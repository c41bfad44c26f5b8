// Decides what the directories of a start are: the disks of a system, or those of a new one. It writes nothing.
import { dirname, join, resolve } from 'node:path';

import { ASIDE_NAME, DISKS_MAX, type Label } from './label.js';
import { compareAge, hasDiverged, newMembership, successorOf, upgraded } from './membership.js';
import { absentMount, checkDistinct, isSame, placeOf } from './paths.js';
import { probe, type Probe } from './probe.js';
import { hasDisks, readRecord, recordPath, type DiskRecord } from './record.js';

/** A disk has one queue, and a second target would cost memory. */
const TARGETS_DEFAULT = 1;
/** Three for a stripe, and one so that files can be created while a disk is out. */
const ERASURE_DISKS_MIN = 4;
const LATE_MS = 5000;

export interface DiskOptions {
  /** Directories on different devices, which keep everything redundantly. Default: those of the last start, if it had any. */
  readonly disks?: readonly string[] | undefined;
  /** With `disks`, at the first start: files are stored with a 2+1 erasure code instead of two replicas. */
  readonly erasureCode?: boolean | undefined;
  readonly targets?: number | undefined;
  readonly engines?: number | undefined;
  readonly servers?: number | undefined;
  readonly degraded?: boolean | undefined;
  /** With `degraded`: resumes even if data with redundancy is lost. */
  readonly acceptLoss?: boolean | undefined;
  readonly onStep?: ((step: string) => void) | undefined;
}

export interface Assembly extends Pick<DiskRecord, 'membership' | 'places'> {
  readonly files: Label['files'];
  readonly probes: readonly Probe[];
}

type Labelled = Probe & { readonly label: Label };

export function checkDiskOptions({ disks, engines, servers }: DiskOptions): void {
  if ((engines ?? servers) !== undefined) throw new Error('each disk has one server and one engine: omit --servers and --engines');
  if (disks && disks.length > DISKS_MAX + 1) throw new Error(`a system has at most ${DISKS_MAX} disks, not ${disks.length}`);
}

/** Throws unless the directories are, beyond doubt, of one system with one history, or all new. */
export async function assemble(dir: string, options: DiskOptions): Promise<Assembly> {
  checkDiskOptions(options);
  const record = readRecord(dir);
  const paths = options.disks?.map((path) => resolve(path)) ?? (record && pathsOf(record));
  if (!paths) throw new Error(`${recordPath(dir)} is damaged. The stored data is not affected: start with --disk for each disk`);
  checkDistinct(paths, dir);
  const given = await probeAll(paths, options);
  const known = record?.membership.phase === 'creating' ? undefined : record;
  const probes = [...given, ...(known && !options.degraded ? await rememberedDisks(known, given, options) : [])];
  const labelled = probes.filter((each): each is Labelled => each.label !== undefined);
  const newest = labelled
    .filter(({ label }) => label.membership.phase !== 'creating')
    .sort((a, b) => compareAge(a.label.membership, b.label.membership))
    .at(-1);
  if (!newest) {
    if (known || (hasDisks(dir) && !record)) throw noDiskFound(dir, given);
    return newAssembly(given, options.disks ? options : { ...record?.membership, ...options });
  }
  if (known) checkRecord(dir, known, labelled, newest);
  checkLabels(labelled, newest);
  const [membership, { files }] = [upgraded(newest.label.membership), newest.label];
  if ((options.targets ?? membership.targets) !== membership.targets)
    throw new Error(`the disks hold a system with ${membership.targets} target(s) on each: omit --targets`);
  if (options.erasureCode && !membership.erasureCode)
    throw new Error('the disks hold a system with replicas, and only a first start can choose --erasure-code: omit it');
  return { membership, files, probes, places: placesOf(newest.label, probes, known, options) };
}

/** What the user calls the disks. One that has been moved aside is found through the directory that contains it. */
export function pathsOf({ places }: Pick<DiskRecord, 'places'>): string[] {
  return [...new Set(places.flatMap((place) => (place ? (place.isAside ? dirname(place.path) : place.path) : [])))];
}

async function probeAll(paths: readonly string[], { onStep }: DiskOptions): Promise<Probe[]> {
  const probeOne = async (path: string): Promise<Probe[]> => {
    const late = setTimeout(() => onStep?.(`waiting for the disk ${path}, which does not respond`), LATE_MS);
    const own = await probe(path).finally(() => clearTimeout(late));
    const aside = own.content === 'disk' || own.content === 'remains' ? await probe(join(path, ASIDE_NAME)) : undefined;
    if (!aside?.storage) return [own];
    // After a crash, the directory may still have the label of the disk that has been moved aside.
    return own.label?.disk === aside.label?.disk ? [{ ...aside, isAside: true }] : [own, { ...aside, isAside: true }];
  };
  return (await Promise.all(paths.map(probeOne))).flat();
}

/** A command line can be older than any replacement or addition. Disks under other paths may be copies, and get no company. */
async function rememberedDisks(known: DiskRecord, given: readonly Probe[], options: DiskOptions): Promise<Probe[]> {
  const { places, membership } = known;
  const isMember = (disk: string): boolean => membership.members.some(({ id, state }) => id === disk && state !== 'gone');
  const isMoved = ({ path, label }: Probe): boolean =>
    label !== undefined && isMember(label.disk) && path !== places[membership.members.findIndex(({ id }) => id === label.disk)]?.path;
  if (given.some(isMoved)) return [];
  const others = pathsOf(known).filter((other) => !given.some(({ path }) => isSame(path, other) || isSame(path, join(other, ASIDE_NAME))));
  return (await probeAll(others, options)).filter(({ label }) => !label || isMember(label.disk));
}

/** A disk that was not found is expected where it was, or else in a directory that is left over. */
function placesOf(
  { membership }: Label,
  probes: readonly Probe[],
  known: DiskRecord | undefined,
  options: DiskOptions,
): Assembly['places'] {
  const found = membership.members.map(({ id, state }) => probes.find(({ label }) => label?.disk === id && state !== 'gone'));
  const former = found.map((each, slot) => {
    const place = known?.places[slot];
    return each || !place || membership.members[slot]?.state === 'gone' || found.some((other) => other && isSame(other.path, place.path))
      ? undefined
      : place;
  });
  const left = options.disks ? probes.filter((each) => !found.includes(each) && !former.some((place) => place?.path === each.path)) : [];
  return found.map((each, slot) => {
    if (!each && (membership.members[slot]?.state === 'gone' || successorOf(membership, slot) !== undefined)) return former[slot] ?? null;
    const isExpected = probes.some(({ path }) => path === former[slot]?.path);
    const chosen = each ?? (isExpected ? undefined : left.shift());
    return chosen ? { ...placeOf(chosen.path), ...(chosen.isAside && { isAside: true }) } : (former[slot] ?? null);
  });
}

function checkRecord(dir: string, { membership }: DiskRecord, labelled: readonly Labelled[], newest: Labelled): void {
  const foreign = labelled.find(({ label }) => label.membership.system !== membership.system);
  if (foreign) throw new Error(`${foreign.path} is a disk of another system than that in ${dir}: omit it, or choose another --dir`);
  checkLabels(labelled, newest);
  if (membership.phase !== 'ready' || !hasDiverged(membership, newest.label.membership)) return;
  throw new Error(
    `the system in ${dir} has run without ${newest.path}, which lacks the writes since then. Start with the other disk; ` +
      'to give up those writes instead, choose another --dir',
  );
}

function checkLabels(labelled: readonly Labelled[], newest: Labelled): void {
  const { membership } = newest.label;
  for (const { path, label } of labelled) {
    if (label.membership.system !== membership.system)
      throw new Error(`${path} and ${newest.path} are disks of different systems: name only those of one`);
    const twin = labelled.find((other) => other.path !== path && other.label.disk === label.disk);
    if (twin) throw new Error(`${path} and ${twin.path} are copies of one disk: name only the one that was used last`);
    if (!hasDiverged(label.membership, membership)) continue;
    throw new Error(
      `${path} and ${newest.path} have each run without the other, and cannot be merged; nothing was changed. ` +
        'Start the one to keep with --disk DIR --degraded. To copy data from the other, start that likewise with another --dir',
    );
  }
}

function newAssembly(given: readonly Probe[], { targets = TARGETS_DEFAULT, erasureCode = false, degraded }: DiskOptions): Assembly {
  for (const { path, content, problem } of given) {
    if (content !== 'empty' && content !== 'disk')
      throw new Error(`cannot use ${path}: ${problem}. A new system needs an existing, empty directory on each disk`);
    checkMounted(path);
  }
  if (degraded) throw new Error('none of the directories holds a disk of a system: mount them, or omit --degraded for a new system');
  if (given.length > DISKS_MAX) throw new Error(`a system has at most ${DISKS_MAX} disks, not ${given.length}`);
  if (given.length < 2) throw new Error('a new system needs --disk at least twice; for one disk without redundancy, use --dir alone');
  if (erasureCode && given.length < ERASURE_DISKS_MIN)
    throw new Error(`--erasure-code needs ${ERASURE_DISKS_MIN} disks, three for a stripe and one to spare: add a --disk, or omit it`);
  if (given.length === 2 && targets > 1)
    throw new Error('with two disks and several targets, a rebuild would put both replicas on one disk: omit --targets');
  const places = given.map(({ path }) => placeOf(path));
  return { membership: newMembership(given.length, targets, erasureCode), places, files: {}, probes: given };
}

export function checkMounted(path: string): void {
  const mountPoint = absentMount(path);
  if (mountPoint !== undefined) throw new Error(`cannot use ${path}: /etc/fstab lists ${mountPoint}, which is not mounted. Mount it first`);
}

function noDiskFound(dir: string, given: readonly Probe[]): Error {
  return new Error(
    `no disk of the system in ${dir} was found (${given.map(({ path, problem }) => `${path}: ${problem ?? 'it has no data'}`).join('; ')}); ` +
      'nothing was formatted. Mount the disks, or name them with --disk. For a new system, choose another --dir',
  );
}
