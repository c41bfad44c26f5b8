import * as z from 'zod';

import { splitAt } from '../http/target.js';
import { ACTIONS_BY_NAME, UNPERFORMED_ACTIONS, isOnObject, pairOf, type Action } from './actions.js';
import { glob } from './glob.js';
import { isPrincipal, type Identity, type Principal } from './identity.js';
import { actionsWithKey, compileCondition, malformedPolicy, withUser, type Facts, type Test } from './policy_conditions.js';

const RESOURCE_PREFIX = 'arn:aws:s3:::';
/** The account is ignored: a pool has one. A name alone is that of a user, as in MinIO. */
const PRINCIPAL = /^(?:arn:aws:iam::\w*:(user|group)\/)?([^\s:/*?\0]+)$/;
/** Matches a resource that has an empty key, or a component that no key can have. */
const NO_KEY = /^[^/*]*\/$|\/\/|\/\.\.?(\/|$)/;
/** What `mc anonymous set` allows to "*" for `upload` and `public`. */
const ANONYMOUS_UPLOAD = ['s3:AbortMultipartUpload', 's3:DeleteObject', 's3:PutObject'];
const NO_FACTS: Facts = () => undefined;

export function several<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  return z.preprocess((value): unknown => (Array.isArray(value) ? value : [value]), z.array(item).min(1));
}

const scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const principals = z
  .preprocess((value) => (value === '*' ? { AWS: value } : value), z.strictObject({ AWS: several(z.string()) }))
  .optional();
const patterns = several(z.string()).optional();
export const statementSchema = z.strictObject({
  Sid: z.string().optional(),
  Effect: z.enum(['Allow', 'Deny']),
  Principal: principals,
  NotPrincipal: principals,
  Action: patterns,
  NotAction: patterns,
  Resource: patterns,
  NotResource: patterns,
  Condition: z.record(z.string(), z.record(z.string(), several(scalar))).optional(),
});

/** What a policy decides on. */
export interface PolicyRequest {
  /** Undefined for an anonymous caller. */
  readonly identity: Identity | undefined;
  readonly action: Action;
  readonly key: string;
  readonly facts: Facts;
  /** The bucket has had versioning enabled. Until then, an action on versions is another name for that on objects. */
  readonly isVersioned?: boolean | undefined;
}

interface Condition {
  readonly operator: string;
  readonly key: string;
  readonly values: readonly string[];
  readonly holds: (facts: Facts) => boolean;
}

/** One statement of a bucket policy. */
export class Statement {
  readonly isAllow: boolean;
  readonly isForAll: boolean;
  private readonly principals: readonly Principal[];
  private readonly actions: ReadonlySet<Action>;
  /** As `actions`, where both of a pair mean the same. */
  private readonly pairedActions: ReadonlySet<Action>;
  private readonly resources: readonly Test[];
  private readonly conditions: readonly Condition[];

  /** Throws MalformedPolicy. */
  constructor(
    readonly source: z.infer<typeof statementSchema>,
    private readonly bucket: string,
    /** It was stored by a release without versioning. */
    private readonly predatesVersions = false,
  ) {
    const { AWS } = either('Principal', source.Principal, source.NotPrincipal);
    this.isAllow = source.Effect === 'Allow';
    this.isForAll = AWS.includes('*');
    if (source.NotPrincipal && (this.isAllow || this.isForAll)) throw malformedPolicy('NotPrincipal needs a Deny, and cannot be "*"');
    // A stored Deny may spell a name as DAOS's ACLs do.
    this.principals = AWS.filter((text) => text !== '*').map((text) => principalOf(this.isAllow ? text : text.replace(/(?<=[^/])@$/, '')));
    const listed = new Set(either('Action', source.Action, source.NotAction).flatMap(actionsOf));
    const meant = (named: ReadonlySet<Action>): ReadonlySet<Action> =>
      source.Action ? named : new Set([...ACTIONS_BY_NAME.values()].filter((action) => !named.has(action)));
    [this.actions, this.pairedActions] = [meant(listed), meant(new Set([...listed].flatMap(pairOf)))];
    this.resources = either('Resource', source.Resource, source.NotResource).map((text) => resourceOf(text, bucket));
    this.conditions = Object.entries(source.Condition ?? {}).flatMap(([operator, keys]) =>
      Object.entries(keys).map(([key, values]) => ({ operator, key, values, holds: compileCondition(operator, key, values) })),
    );
    if (source.Action && listed.size === 0) {
      // A Deny of such actions holds, because they are never performed.
      if (this.isAllow) throw unsupported(source.Action.join('", "'));
    } else if (![...this.actions].some((action) => this.hasResourceFor(action))) {
      throw malformedPolicy('no action of a statement applies to its resources');
    }
  }

  /** The users and groups that it is limited to. */
  get named(): Principal[] {
    const users = this.conditions.filter(({ operator, key }) => operator === 'StringEquals' && key.toLowerCase() === 'aws:username');
    return [
      ...(this.source.NotPrincipal ? [] : this.principals),
      ...users.flatMap(({ values }) => values.map((name): Principal => ({ kind: 'user', name }))),
    ];
  }

  isFor(identity: Identity | undefined): boolean {
    const isListed = this.isForAll || (identity !== undefined && this.principals.some((principal) => isPrincipal(identity, principal)));
    return isListed === (this.source.NotPrincipal === undefined);
  }

  applies({ identity, action, key, facts, isVersioned = false }: PolicyRequest): boolean {
    return (
      this.includes(action, isVersioned) &&
      this.isFor(identity) &&
      this.covers(action, key, facts) &&
      this.conditions.every(({ holds }) => holds(facts))
    );
  }

  /** See `BucketPolicy.checkEffective`. */
  checkEffective(): void {
    const flaw = this.isAllow ? this.flawOfAllow() : this.flawOfDeny();
    if (flaw !== undefined) throw malformedPolicy(flaw);
  }

  /**
   * File modes allow by default, so a denial of an action on objects covers that on versions: an ID would otherwise be a way around it. A
   * policy that predates versioning denies all that it did, and allows nothing that versioning has added.
   */
  private includes(action: Action, isVersioned: boolean): boolean {
    const { actions, pairedActions, predatesVersions } = this;
    const [plain] = pairOf(action);
    const isAdded = action === 'PutBucketVersioning' || (isVersioned && action !== plain);
    if (this.isAllow && predatesVersions && isAdded) return false;
    if (!isVersioned || predatesVersions) return pairedActions.has(action);
    return actions.has(action) || (!this.isAllow && actions.has(plain) && this.source.Action !== undefined);
  }

  private flawOfAllow(): string | undefined {
    const spelled = this.principals.find(({ name }) => name.includes('@'));
    if (spelled) return `the principal "${spelled.name}" cannot match: write the name without "@"`;
    if (!this.isForAll || this.source.Condition || !ANONYMOUS_UPLOAD.every((name) => this.source.Action?.includes(name))) return undefined;
    return 'anonymous uploads are not supported: allow only reads to "*" (mc anonymous set download), and presign uploads';
  }

  private flawOfDeny(): string | undefined {
    const { Action = [], Resource = [] } = this.source;
    const keyless = Resource.find((text) => NO_KEY.test(text));
    if (keyless !== undefined) return `the Deny cannot match, because no key fits the resource "${keyless}"`;
    for (const pattern of Action) {
      const actions = actionsOf(pattern);
      if (actions.length === 0 || actions.some((action) => this.hasResourceFor(action))) continue;
      const resource = `${RESOURCE_PREFIX}${this.bucket}${actions.some(isOnObject) ? '/*' : ''}`;
      return `the Deny of ${pattern} cannot match, because that needs a resource such as ${resource}`;
    }
    const unmet = this.conditions.find(
      ({ key, holds }) =>
        !holds(NO_FACTS) && actionsWithKey(key)?.every((action) => !this.actions.has(action) || !this.hasResourceFor(action)),
    );
    return unmet && `the Deny cannot match, because none of its actions has the condition key ${unmet.key}`;
  }

  /** As in S3: an action on objects with only the bucket as its resource, or the reverse, is a mistake that would deny or allow nothing. */
  private hasResourceFor(action: Action): boolean {
    const fits = (text: string): boolean => (isOnObject(action) ? /[/*]/.test(text) : !text.includes('/'));
    // Only a NotResource that excepts all keys matches one that cannot exist.
    return this.source.Resource?.some(fits) ?? this.covers(action, '\0\0', NO_FACTS);
  }

  private covers(action: Action, key: string, facts: Facts): boolean {
    const resource = isOnObject(action) ? `${this.bucket}/${key}` : this.bucket;
    return this.resources.some((test) => test(resource, facts)) === (this.source.NotResource === undefined);
  }
}

function either<T>(name: string, listed: T | undefined, excepted: T | undefined): T {
  const value = listed ?? excepted;
  if (!value || (listed && excepted)) throw malformedPolicy(`a statement needs either ${name} or Not${name}`);
  return value;
}

function principalOf(text: string): Principal {
  const [, kind, name] = PRINCIPAL.exec(text) ?? [];
  if (name === undefined) throw malformedPolicy(`the principal "${text}" is not "*", arn:aws:iam:::user/NAME or arn:aws:iam:::group/NAME`);
  return { kind: kind === 'group' ? kind : 'user', name };
}

function actionsOf(pattern: string): Action[] {
  const matcher = glob(pattern.toLowerCase());
  const matches = (name: string): boolean => matcher(`s3:${name.toLowerCase()}`);
  const actions = [...ACTIONS_BY_NAME].filter(([name]) => matches(name)).map(([, action]) => action);
  if (actions.length === 0 && !UNPERFORMED_ACTIONS.some(matches)) throw unsupported(pattern);
  return actions;
}

function unsupported(action: string): Error {
  return malformedPolicy(`the action "${action}" is not supported`);
}

function resourceOf(text: string, bucket: string): Test {
  const pattern = text === '*' ? text : text.startsWith(RESOURCE_PREFIX) ? text.slice(RESOURCE_PREFIX.length) : '';
  if (!glob(splitAt(pattern, '/')[0])(bucket))
    throw malformedPolicy(`the resource "${text}" is not ${RESOURCE_PREFIX}${bucket} or below it`);
  return withUser(pattern, glob);
}
