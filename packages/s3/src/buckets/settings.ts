// The configuration of a bucket that decides access and expiry. Each document is a container attribute.
import type { Audience } from '../access/access.js';
import { BucketPolicy } from '../access/bucket_policy.js';
import { isGrant, type Grant, type Grants, type Subject } from '../access/grants.js';
import type { Identity } from '../access/identity.js';
import { malformedXml, parseXml } from '../http/xml.js';
import { parseLifecycle, type LifecycleRule } from './lifecycle.js';

const VERSION = 1;
const BLOCKS = ['BlockPublicAcls', 'IgnorePublicAcls', 'BlockPublicPolicy', 'RestrictPublicBuckets'] as const;
const NO_BLOCK: PublicAccessBlock = {
  BlockPublicAcls: false,
  IgnorePublicAcls: false,
  BlockPublicPolicy: false,
  RestrictPublicBuckets: false,
};
const FULL_BLOCK: PublicAccessBlock = {
  BlockPublicAcls: true,
  IgnorePublicAcls: true,
  BlockPublicPolicy: true,
  RestrictPublicBuckets: true,
};
const DENY_ALL = BucketPolicy.parse('{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*"}}', '');

/** These act on behalf of the user who has set them, and are stored in an `Envelope`. */
export const GRANTED_NAMES = ['s3.policy', 's3.acl', 's3.lifecycle'] as const;
export type GrantedName = (typeof GRANTED_NAMES)[number];
/** These hold the XML document of their S3 operations. */
export type PlainName = 's3.cors' | 's3.tagging' | 's3.public_access_block';

export type PublicAccessBlock = Readonly<Record<(typeof BLOCKS)[number], boolean>>;

export interface Envelope {
  readonly version: unknown;
  /** The label that the container had. */
  readonly bucket: string;
  readonly document: string;
  readonly grant: Grant;
  /** Of a policy: the release that stored it told the actions on versions from those on objects. */
  readonly knowsVersions?: boolean | undefined;
}

export interface Granted<T> {
  readonly value: T;
  readonly document: string;
  /** Undefined when it was not set through a gateway in this container, as in a restored backup, or its author's account is gone. It then allows and expires nothing. */
  readonly grantor: Identity | undefined;
}

export interface Settings {
  readonly policy: Granted<BucketPolicy> | undefined;
  readonly acl: Granted<Audience> | undefined;
  readonly lifecycle: Granted<readonly LifecycleRule[]> | undefined;
  readonly block: PublicAccessBlock;
  /** Versioning was enabled at some time. It is known only where a policy or an ACL depends on it. */
  readonly isVersioned?: boolean;
}

export const SETTING_NAMES: readonly (GrantedName | PlainName)[] = [...GRANTED_NAMES, 's3.public_access_block'];

export function subjectOf(container: string, name: GrantedName, bucket: string, document: string): Subject {
  return [container, name, bucket, document];
}

export function encodeEnvelope(bucket: string, document: string, grant: Grant, knowsVersions?: boolean): string {
  return JSON.stringify({ version: VERSION, bucket, document, grant, knowsVersions } satisfies Envelope);
}

/** Undefined for one that is damaged, or of a later release. */
export function decodeEnvelope(bytes: Buffer | undefined): Envelope | undefined {
  const envelope = attempt(bytes, (text) => JSON.parse(text.toString()) as Envelope | null);
  return envelope?.version === VERSION && isGrant(envelope.grant) ? envelope : undefined;
}

/** A stored setting in a form that is not in force in a container. */
export function suspendedIn(container: string, stored: Uint8Array): Uint8Array {
  const envelope = decodeEnvelope(Buffer.from(stored));
  if (!envelope || (envelope.grant.container ?? container) !== container) return stored;
  return Buffer.from(encodeEnvelope(envelope.bucket, envelope.document, { ...envelope.grant, isSuspended: true }, envelope.knowsVersions));
}

/** Why a setting without a grantor has no effect, with the remedy. */
export const SUSPENSION = 'the container was restored (run "daos s3 reinstate"), or the account of the author was deleted';

/** A document that is damaged, or of a later release, is taken in its most restrictive sense. */
export async function decodeSettings(
  container: string,
  stored: ReadonlyMap<string, Buffer>,
  grants: Pick<Grants, 'grantorOf'>,
): Promise<Settings> {
  const granted = async <T>(name: GrantedName, parse: (document: string, envelope: Envelope) => T): Promise<Granted<T> | undefined> => {
    const envelope = decodeEnvelope(stored.get(name));
    const value = attempt(envelope, (known) => parse(known.document, known));
    if (!envelope || value === undefined) return undefined;
    const { bucket, document, grant } = envelope;
    return { value, document, grantor: await grants.grantorOf(grant, subjectOf(container, name, bucket, document)) };
  };
  const [policy, block] = [stored.get('s3.policy'), stored.get('s3.public_access_block')];
  const unreadable = policy && { value: DENY_ALL, document: policy.toString(), grantor: undefined };
  return {
    policy:
      (await granted('s3.policy', (document, { bucket, knowsVersions }) => BucketPolicy.parse(document, bucket, knowsVersions !== true))) ??
      unreadable,
    acl: await granted('s3.acl', (document) => document as Audience),
    lifecycle: await granted('s3.lifecycle', (document) => parseLifecycle(Buffer.from(document))),
    block: block ? (attempt(block, parsePublicAccessBlock) ?? FULL_BLOCK) : NO_BLOCK,
  };
}

export function parsePublicAccessBlock(document: Buffer): PublicAccessBlock {
  const root = parseXml(document, 'PublicAccessBlockConfiguration');
  const other = root.otherThan(BLOCKS);
  if (other !== undefined) throw malformedXml(`${other} is not a setting of the public access block`);
  const block = { ...NO_BLOCK };
  for (const name of BLOCKS) {
    const text = root.optional(name)?.trim().toLowerCase() ?? 'false';
    if (text !== 'true' && text !== 'false') throw malformedXml(`${name} must be true or false`);
    block[name] = text === 'true';
  }
  return block;
}

function attempt<Input extends object, T>(input: Input | undefined, parse: (input: Input) => T): T | undefined {
  try {
    return input && parse(input);
  } catch {
    return undefined;
  }
}
