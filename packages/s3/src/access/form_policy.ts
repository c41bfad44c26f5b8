// The policy of a POST form: what its signer lets the holder of the form upload, and until when.
import * as z from 'zod';

import { S3Error } from '../errors.js';
import type { Claim } from './claim.js';
import { formClaimV2 } from './signature_v2.js';
import { ALGORITHM_V4, formClaimV4 } from './signature_v4.js';

/** By lowercase name. */
export type Fields = ReadonlyMap<string, string>;

export interface LengthRange {
  readonly min: number;
  readonly max: number;
}

const UNCONDITIONED_FIELD = /^(policy|signature|x-amz-signature|awsaccesskeyid|x-ignore-.*)$/;

const text = z.union([z.string(), z.number()]).transform(String);
const length = text.pipe(z.string().regex(/^\d+$/)).transform(Number);
const operator = z
  .string()
  .toLowerCase()
  .pipe(z.enum(['eq', 'starts-with']));
const policySchema = z.strictObject({
  expiration: z.iso.datetime({ offset: true }),
  conditions: z.array(
    z.union([
      z.tuple([z.literal('content-length-range'), length, length]),
      z.tuple([operator, z.string().startsWith('$'), text]),
      z.record(z.string(), text).refine((pairs) => Object.keys(pairs).length > 0),
    ]),
  ),
});

/** Undefined for a form that is not signed. */
export function formClaim(fields: Fields): Claim<undefined> | undefined {
  if (!['policy', 'signature', 'x-amz-signature'].some((name) => fields.has(name))) return undefined;
  const field = (name: string): string => {
    const value = fields.get(name);
    if (value === undefined) throw new S3Error('InvalidArgument', `A signed form needs the field "${name}" before its file.`);
    return value;
  };
  if (!fields.has('x-amz-algorithm')) return formClaimV2(field('awsaccesskeyid'), field('policy'), field('signature'));
  if (field('x-amz-algorithm') !== ALGORITHM_V4) throw new S3Error('InvalidArgument', `x-amz-algorithm must be ${ALGORITHM_V4}.`);
  return formClaimV4(field('x-amz-credential'), field('policy'), field('x-amz-signature'));
}

/** Throws unless the policy is current, has a condition for each field, and all of them hold. `fields` includes `bucket`. */
export function checkFormPolicy(fields: Fields, nowMs: number): LengthRange {
  const { expiration, conditions } = parsePolicy(fields.get('policy') ?? '');
  if (nowMs > Date.parse(expiration)) throw refusal(`it expired at ${expiration}`);
  const range = { min: 0, max: Infinity };
  const covered = new Set<string>();
  const check = (kind: 'eq' | 'starts-with', field: string, wanted: string): void => {
    const name = field.toLowerCase();
    const value = fields.get(name) ?? '';
    // A browser takes the last of several types.
    const parts = name === 'content-type' ? value.split(',').map((part) => part.trim()) : [value];
    if (kind === 'eq' ? value !== wanted : !parts.every((part) => part.startsWith(wanted))) {
      throw refusal(`the field ${name} must ${kind === 'eq' ? 'be' : 'start with'} "${wanted}"`);
    }
    covered.add(name);
  };
  for (const condition of conditions) {
    if (!Array.isArray(condition)) for (const [field, wanted] of Object.entries(condition)) check('eq', field, wanted);
    else if (condition[0] !== 'content-length-range') check(condition[0], condition[1].slice(1), condition[2]);
    else [range.min, range.max] = [Math.max(range.min, condition[1]), Math.min(range.max, condition[2])];
  }
  const extra = [...fields.keys()].find((name) => !covered.has(name) && !UNCONDITIONED_FIELD.test(name));
  if (extra !== undefined) throw refusal(`it has no condition for the field ${extra}`);
  return range;
}

function parsePolicy(base64: string): z.infer<typeof policySchema> {
  try {
    return policySchema.parse(JSON.parse(Buffer.from(base64, 'base64').toString()));
  } catch (error) {
    const where = error instanceof z.ZodError ? error.issues[0]?.path.join('.') : undefined;
    const expected =
      'JSON in base64, with "expiration" in ISO 8601, and "conditions" of the kinds eq, starts-with and content-length-range';
    throw new S3Error('InvalidPolicyDocument', `The policy of the form is not valid${where ? ` at ${where}` : ''}: expected ${expected}.`);
  }
}

function refusal(reason: string): S3Error {
  return new S3Error('AccessDenied', `The policy of the form does not allow this: ${reason}.`);
}
