import { existsSync } from 'node:fs';

import {
  MoreRedundancy,
  exportHistory,
  importContainer,
  whileHeld,
  type ImportOptions,
  type Imported,
  type Progress,
  type Uncarried,
} from '@daos/archive/internal';
import type { Container } from '@daos/client';
import { CONTAINER_PROPERTIES } from '@daos/common';
import { isLabel, isLabelOrUuid } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { isDaosUri, parseDaosUri, type DaosUri } from '../../daos_uri.js';
import { containerTarget, viaAgent, withPool, type ContainerTarget } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { atSnapshot } from '../at_snapshot.js';
import { propertyNotices } from '../property_names.js';
import { failOrInterrupt, noticeOtherSnapshots, searchText, totalsText } from './report.js';

/** `daos container clone`: a backup and a restore without the archive. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const source = sourceOf(context, String(context.options.src));
  const destination = destinationOf(String(context.options.dst));
  const props = (context.options.properties ?? {}) as Readonly<Record<string, string>>;
  const {
    withSnapshots,
    srcAgent,
    keepOwner = false,
  } = context.options as { withSnapshots?: boolean; srcAgent?: string; keepOwner?: boolean };
  if (srcAgent === '') throw new UsageError("--src-agent is empty: name the directory of the agent's socket");
  for (const notice of propertyNotices(props)) context.io.notice(notice);
  const progress: Progress = { objects: 0, bytes: 0 };
  const uncarried: Uncarried = { objects: new Set(), classes: new Set() };
  const clone = (inner: VerbContext): Promise<Imported> =>
    atSnapshot(
      viaAgent(inner, srcAgent),
      source,
      async (container, snapshot) => {
        const { signal } = inner;
        const notice = (text: string): void => inner.io.notice(text);
        const earlier = withSnapshots ? (await container.snapshots({ signal })).filter(({ epoch }) => epoch < snapshot) : [];
        const snapshots = [...earlier.map(({ epoch }) => epoch), snapshot];
        const options: ImportOptions = {
          label: () => (destination.container === '' ? undefined : destination.container),
          props,
          keepsOwner: keepOwner,
          signal,
          notice,
          ...((await raisesRedundancy(container, props)) && {
            translation: (made) => MoreRedundancy.plan({ container, snapshots, signal, progress }, made, uncarried),
          }),
        };
        if (!withSnapshots) await noticeOtherSnapshots(inner, container, source.name);
        const copy = (): Promise<Imported> =>
          withPool(inner, destination.pool, { mode: 'rw' }, (pool) =>
            importContainer(pool, options, (sink, stop, reached) =>
              exportHistory(container, sink, { snapshot, earlier, reached, signal: stop, totals: progress, notice }),
            ),
          );
        return whileHeld(container, snapshots.slice(0, -1), notice, copy);
      },
      withSnapshots ? 'rw' : 'ro',
    );
  const { uuid, label } = await withStatusLine(
    context,
    (seconds) => `Cloning: ${totalsText(progress, seconds)}${searchText(progress)}`,
    clone,
  ).catch(failOrInterrupt(context, `failed to clone ${source.name}`, 'clone interrupted; no container was created'));
  reportUncarried(context, uncarried, label ?? uuid);
  context.io.print(`Successfully copied to destination container ${label ?? uuid}\n`);
  return { json: { src_pool: source.pool, src_cont: source.container, dst_pool: destination.pool, dst_cont: label ?? uuid } };
}

async function raisesRedundancy(source: Container, { rd_fac: given }: Readonly<Record<string, string>>): Promise<boolean> {
  if (given === undefined) return false;
  const [wanted, present] = [Number(CONTAINER_PROPERTIES.parse('rd_fac', given, 'create').value), (await source.query()).redundancyFactor];
  if (wanted < present) throw new UsageError(`the source has rd_fac:${present}, and a clone cannot lower that; use "daos filesystem copy"`);
  return wanted > present;
}

function reportUncarried({ io, options }: VerbContext, { objects, classes }: Uncarried, copy: string): void {
  if (classes.size > 0)
    io.notice(`the default object class ${[...classes].join(', ')} has too little redundancy, and was reset in the copy`);
  for (const oid of objects) io.notice(`object ${oid} not copied: it has no path or name, and its ID cannot have more redundancy`);
  if (objects.size === 0 || options.ignoreUnsupported === true) return;
  throw new Error(
    `container ${copy} was created without ${objects.size} ${objects.size === 1 ? 'object' : 'objects'}; --ignore-unsupported accepts that`,
  );
}

function sourceOf(context: VerbContext, text: string): ContainerTarget {
  const target = containerTarget({ ...context, options: { path: existsSync(text) ? text : asUri(text) } });
  if (target.place?.path === '/') return target;
  throw new UsageError(`${text} is not a whole container; "daos filesystem copy" copies a part of one`);
}

function destinationOf(text: string): DaosUri {
  const uri = parseDaosUri(asUri(text));
  if (uri.path !== '/') throw new UsageError(`invalid destination ${JSON.stringify(text)}: expected daos://pool[/label]`);
  if (uri.container !== '' && !isLabel(uri.container)) {
    throw new UsageError(`the destination must be the label of a new container, not the UUID ${uri.container}`);
  }
  return uri;
}

/** Scripts for DAOS also write `/POOL[/CONTAINER]`. */
function asUri(text: string): string {
  const [root, ...names] = text.split('/');
  return !isDaosUri(text) && root === '' && names.length > 0 && names.length <= 2 && names.every(isLabelOrUuid) ? `daos:/${text}` : text;
}
