// Bucket policies, in a subset of the IAM policy language. A document with anything outside it is refused whole.
import * as z from 'zod';

import type { Identity, Principal } from './identity.js';
import { malformedPolicy } from './policy_conditions.js';
import { Statement, several, statementSchema, type PolicyRequest } from './policy_statement.js';

export const POLICY_BYTES_MAX = 20 * 1024;

const documentSchema = z.strictObject({
  Version: z.enum(['2012-10-17', '2008-10-17']).optional(),
  Id: z.string().optional(),
  Statement: several(statementSchema),
});

export class BucketPolicy {
  private constructor(private readonly statements: readonly Statement[]) {}

  /** `bucket` is the name by which the document refers to its bucket. For `predatesVersions`, see `Statement`. Throws MalformedPolicy. */
  static parse(text: string, bucket: string, predatesVersions = false): BucketPolicy {
    if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw malformedPolicy(`it has more than ${POLICY_BYTES_MAX} bytes`);
    const { data, error } = documentSchema.safeParse(parseJson(text));
    if (!data) throw malformedPolicy(z.prettifyError({ issues: error.issues.slice(0, 1) }).replace(/^\S+ |\s+→/g, ''));
    return new BucketPolicy(data.Statement.map((statement) => new Statement(statement, bucket, predatesVersions)));
  }

  /** A document with only its denials; undefined if it has none. */
  get denials(): string | undefined {
    const denying = this.statements.filter(({ isAllow }) => !isAllow).map(({ source }) => source);
    return denying.length > 0 ? JSON.stringify({ Version: '2012-10-17', Statement: denying }) : undefined;
  }

  /** Those that its denials single out. */
  get deniedPrincipals(): Principal[] {
    return this.statements.flatMap((statement) => (statement.isAllow ? [] : statement.named));
  }

  /** It allows something to everybody, under whatever conditions. */
  get isPublic(): boolean {
    return this.statements.some(({ isAllow, isForAll }) => isAllow && isForAll);
  }

  /** Throws MalformedPolicy for a statement that would not do what it says. Stored policies may have such statements. */
  checkEffective(): void {
    for (const statement of this.statements) statement.checkEffective();
  }

  /** It allows something to this user by name or by group. */
  sharesWith(identity: Identity): boolean {
    return this.statements.some((statement) => statement.isAllow && !statement.isForAll && statement.isFor(identity));
  }

  denies(request: PolicyRequest): boolean {
    return this.statements.some((statement) => !statement.isAllow && statement.applies(request));
  }

  /** Without `isPublic`, statements for everybody do not count. */
  allows(request: PolicyRequest, isPublic: boolean): boolean {
    return this.statements.some((one) => one.isAllow && (isPublic || !one.isForAll) && one.applies(request));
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
