import { existsSync } from 'node:fs';

import { isLabel, isLabelOrUuid } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { importContainer, type Imported } from '../../archive/import_container.js';
import { isDaosUri, parseDaosUri, type DaosUri } from '../../daos_uri.js';
import { containerTarget, withPool, type ContainerTarget } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { propertyNotices } from '../property_names.js';
import { exportSnapshot } from './backup.js';
import { failOrInterrupt, totalsText } from './report.js';

/** `daos container clone`: a backup and a restore without the archive. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const source = sourceOf(context, String(context.options.src));
  const destination = destinationOf(String(context.options.dst));
  const props = (context.options.properties ?? {}) as Readonly<Record<string, string>>;
  for (const notice of propertyNotices(props)) context.io.notice(notice);
  const totals = { objects: 0, bytes: 0 };
  const clone = (inner: VerbContext): Promise<Imported> =>
    withPool(inner, destination.pool, { mode: 'rw' }, (pool) =>
      importContainer(
        pool,
        {
          label: () => (destination.container === '' ? undefined : destination.container),
          props,
          keepsOwner: false,
          signal: inner.signal,
          notice: (text) => inner.io.notice(text),
        },
        (sink, signal) => exportSnapshot({ ...inner, signal }, source, sink, totals),
      ),
    );
  const { uuid, label } = await withStatusLine(context, (seconds) => `Cloning: ${totalsText(totals, seconds)}`, clone).catch(
    failOrInterrupt(context, `failed to clone ${source.name}`, 'clone interrupted; no container was created'),
  );
  context.io.print(`Successfully copied to destination container ${label ?? uuid}\n`);
  return { json: { src_pool: source.pool, src_cont: source.container, dst_pool: destination.pool, dst_cont: label ?? uuid } };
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
