import { canRemove } from '@daos/dfs/keyspace';

import { enforcerOf, expiringKeys } from '../buckets/expiring_keys.js';
import { DAY_MS, parseLifecycle, type LifecycleRule } from '../buckets/lifecycle.js';
import { S3Error } from '../errors.js';
import { MalformedXml, formatXml, type XmlFields } from '../http/xml.js';
import type { Administration } from './administration.js';

/** The lists of the JSON form, by the name of their elements in XML. */
const SINGULAR = new Map(['Rule', 'Tag', 'Transition', 'NoncurrentVersionTransition'].map((name) => [`${name}s`, name]));

export interface PreviewedKey {
  readonly key: string;
  /** Of a noncurrent version or a delete marker, which is removed for good. */
  readonly versionId: string | undefined;
  readonly size: number;
  readonly rule: string;
  readonly timeMs: number;
  /** The file modes do not let the rules' author remove it. */
  readonly isRefused: boolean;
}

export interface PreviewOptions {
  /** In place of the bucket's rules, as if its owner had set them. */
  readonly rules: readonly LifecycleRule[] | undefined;
  readonly onPage: (keys: readonly PreviewedKey[]) => void;
}

/** Lists the keys that lifecycle rules select, and changes nothing. Returns why the bucket's rules are not in force, if so. */
export function previewExpiry({ buckets }: Administration, label: string, { rules, onPage }: PreviewOptions): Promise<string | undefined> {
  return buckets.use(label, async (bucket) => {
    const [{ lifecycle }, pool, container] = await Promise.all([bucket.settings.get(), buckets.policy.get(), bucket.policy.get()]);
    const applied = rules ?? lifecycle?.value;
    if (!applied) throw new S3Error('NoSuchLifecycleConfiguration', 'The bucket has no lifecycle rules: name a file of them with --rules.');
    const { user, obstacle } = (!rules && lifecycle ? enforcerOf(bucket, lifecycle, { pool, container }) : undefined) ?? {};
    for await (const page of expiringKeys(bucket.keyspace, applied, DAY_MS)) {
      onPage(
        page.map(({ info, rule, timeMs }) => ({
          key: info.key,
          versionId: info.version?.id,
          size: info.size,
          rule: rule.id,
          timeMs,
          isRefused: user !== undefined && !canRemove(user, info),
        })),
      );
    }
    return obstacle;
  });
}

/** S3's XML, or the JSON of the AWS CLI and of `mc ilm rule export`. */
export function parseRulesFile(text: string): LifecycleRule[] {
  if (!text.trimStart().startsWith('{')) return parseLifecycle(Buffer.from(text));
  const { Rule } = JSON.parse(text, asXml) as XmlFields;
  try {
    return parseLifecycle(Buffer.from(formatXml('LifecycleConfiguration', { Rule })));
  } catch (error) {
    throw error instanceof MalformedXml ? new Error(error.reason, { cause: error }) : error;
  }
}

function asXml(name: string, value: unknown): unknown {
  if (value === null) return undefined;
  // The AWS CLI sends any time in UTC.
  const isZoned = name === 'Date' && typeof value === 'string' && /^\d{4}-.*T.*[+-]\d\d:?\d\d$/.test(value);
  if (isZoned && !Number.isNaN(Date.parse(value))) return new Date(value).toISOString();
  if (typeof value !== 'object' || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [SINGULAR.get(name) ?? name, field]));
}
