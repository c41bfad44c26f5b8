import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { isDaosUri } from '../daos_uri.js';
import { resolvePlace } from '../place.js';
import { transfer } from './copy/verb.js';
import { copyStream } from './stream.js';
import { wordsOf } from './words.js';

/** `daos filesystem put`: from this host, or standard input, into a container. */
export async function put(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const [sources, dst] = [words.slice(0, -1), words.at(-1) ?? ''];
  resolvePlace(dst, 'entry');
  const remote = sources.find(isDaosUri);
  if (remote !== undefined) throw new UsageError(`${remote} is in a container; "put" takes local files, so use "copy"`);
  return copyOrStream(context, sources, dst);
}

/** `daos filesystem get`: from a container to this host, by default the current folder, or to standard output. */
export async function get(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const last = words.at(-1) ?? '';
  const hasTarget = words.length > 1 && !isDaosUri(last);
  const [sources, dst] = hasTarget ? [words.slice(0, -1), last] : [words, '.'];
  for (const source of sources) resolvePlace(source, 'entry');
  return copyOrStream(context, sources, dst);
}

function copyOrStream(context: VerbContext, sources: readonly string[], dst: string): Promise<VerbResult> {
  if (!sources.includes('-') && dst !== '-') return transfer(context, sources, dst);
  if (sources.length !== 1) throw new UsageError('"-" can be used with a single source only');
  return copyStream(context, sources[0] ?? '', dst);
}
