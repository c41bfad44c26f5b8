// Bucket policies, in a subset of the IAM policy language. A document with anything outside it is refused whole.
import * as z from 'zod';

import { splitAt } from '../http/target.js';
import { ACTIONS_BY_NAME, isOnObject, type Action } from './actions.js';
import { glob } from './glob.js';
import type { Identity } from './identity.js';
import { compileCondition, malformedPolicy, withUser, type Facts, type Test } from './policy_conditions.js';

export const POLICY_BYTES_MAX = 20 * 1024;
const RESOURCE_PREFIX = 'arn:aws:s3:::';
/** The account is ignored: a pool has one. A name alone is that of a user, as in MinIO. */
const PRINCIPAL = /^(?:arn:aws:iam::\w*:(user|group)\/)?([^\s:/*?]+)$/;

function several<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  return z.preprocess((value): unknown => (Array.isArray(value) ? value : [value]), z.array(item).min(1));
}

const scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const statementSchema = z.strictObject({
  Sid: z.string().optional(),
  Effect: z.enum(['Allow', 'Deny']),
  Principal: z.preprocess((value) => (value === '*' ? { AWS: value } : value), z.strictObject({ AWS: several(z.string()) })),
  Action: several(z.string()),
  Resource: several(z.string()),
  Condition: z.record(z.string(), z.record(z.string(), several(scalar))).optional(),
});
const documentSchema = z.strictObject({
  Version: z.enum(['2012-10-17', '2008-10-17']).optional(),
  Id: z.string().optional(),
  Statement: several(statementSchema),
});

/** What a policy decides on. */
export interface PolicyRequest {
  /** Undefined for an anonymous caller. */
  readonly identity: Identity | undefined;
  readonly action: Action;
  readonly key: string;
  readonly facts: Facts;
}

interface Statement {
  readonly isAllow: boolean;
  readonly isForAll: boolean;
  readonly users: readonly string[];
  readonly groups: readonly string[];
  readonly actions: ReadonlySet<Action>;
  readonly resources: readonly Test[];
  readonly conditions: readonly ((facts: Facts) => boolean)[];
}

export class BucketPolicy {
  private constructor(
    private readonly bucket: string,
    private readonly statements: readonly Statement[],
  ) {}

  /** `bucket` is the name by which the document refers to its bucket. Throws MalformedPolicy. */
  static parse(text: string, bucket: string): BucketPolicy {
    if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw malformedPolicy(`it has more than ${POLICY_BYTES_MAX} bytes`);
    const { data, error } = documentSchema.safeParse(parseJson(text));
    if (!data) throw malformedPolicy(z.prettifyError({ issues: error.issues.slice(0, 1) }).replace(/^\S+ |\s+→/g, ''));
    return new BucketPolicy(
      bucket,
      data.Statement.map((statement) => compile(statement, bucket)),
    );
  }

  /** It allows something to everybody, under whatever conditions. */
  get isPublic(): boolean {
    return this.statements.some(({ isAllow, isForAll }) => isAllow && isForAll);
  }

  denies(request: PolicyRequest): boolean {
    return this.statements.some((statement) => !statement.isAllow && this.applies(statement, request));
  }

  /** Without `isPublic`, statements for everybody do not count. */
  allows(request: PolicyRequest, isPublic: boolean): boolean {
    return this.statements.some((one) => one.isAllow && (isPublic || !one.isForAll) && this.applies(one, request));
  }

  private applies({ isForAll, users, groups, actions, resources, conditions }: Statement, request: PolicyRequest): boolean {
    const { identity, action, key, facts } = request;
    if (!actions.has(action)) return false;
    if (!isForAll && !(identity && (users.includes(identity.user) || identity.groups.some((name) => groups.includes(name))))) return false;
    const resource = isOnObject(action) ? `${this.bucket}/${key}` : this.bucket;
    return resources.some((test) => test(resource, facts)) && conditions.every((holds) => holds(facts));
  }
}

/** `JSON.parse` keeps the last of two equal names, and a schema skips `__proto__`. Either could drop a denial or a condition. */
function parseJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw malformedPolicy('it is not JSON');
  }
  const open: Set<string>[] = [];
  for (const [token, string, colon] of text.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/g)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    if (string === undefined || colon === undefined) continue;
    const name = JSON.parse(string) as string;
    if (name === '__proto__' || open.at(-1)?.has(name))
      throw malformedPolicy(`the name ${string} occurs twice in an object, or is reserved`);
    open.at(-1)?.add(name);
  }
  return value;
}

function compile({ Effect, Principal, Action, Resource, Condition = {} }: z.infer<typeof statementSchema>, bucket: string): Statement {
  const principals = Principal.AWS.filter((text) => text !== '*').map((text) => {
    const [, kind = 'user', name] = PRINCIPAL.exec(text) ?? [];
    if (name === undefined)
      throw malformedPolicy(`the principal "${text}" is not "*", arn:aws:iam:::user/NAME or arn:aws:iam:::group/NAME`);
    return { kind, name };
  });
  const namesOf = (wanted: string): string[] => principals.filter(({ kind }) => kind === wanted).map(({ name }) => name);
  const actions = new Set(Action.flatMap(actionsOf));
  // As in S3: an action on objects with only the bucket as its resource, or the reverse, is a mistake that would deny or allow nothing.
  const canMatch = (action: Action): boolean => Resource.some((text) => (isOnObject(action) ? /[/*]/.test(text) : !text.includes('/')));
  const resources = Resource.map((text) => resourceOf(text, bucket));
  if (![...actions].some(canMatch)) throw malformedPolicy('no action of a statement applies to its resources');
  return {
    isAllow: Effect === 'Allow',
    isForAll: Principal.AWS.includes('*'),
    users: namesOf('user'),
    groups: namesOf('group'),
    actions,
    resources,
    conditions: Object.entries(Condition).flatMap(([operator, keys]) =>
      Object.entries(keys).map(([key, values]) => compileCondition(operator, key, values)),
    ),
  };
}

function actionsOf(pattern: string): Action[] {
  const matches = glob(pattern.toLowerCase());
  const actions = [...ACTIONS_BY_NAME].filter(([name]) => matches(`s3:${name.toLowerCase()}`)).map(([, action]) => action);
  if (actions.length === 0) throw malformedPolicy(`the action "${pattern}" is not supported`);
  return actions;
}

function resourceOf(text: string, bucket: string): Test {
  const pattern = text === '*' ? text : text.startsWith(RESOURCE_PREFIX) ? text.slice(RESOURCE_PREFIX.length) : '';
  if (!glob(splitAt(pattern, '/')[0])(bucket))
    throw malformedPolicy(`the resource "${text}" is not ${RESOURCE_PREFIX}${bucket} or below it`);
  return withUser(pattern, glob);
}
