import { statSync } from 'node:fs';
import { resolve } from 'node:path';

import { parseUnsigned } from '@daos/gurt';
import { InvalidArgumentError } from 'commander';

const UNITS: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30, t: 2 ** 40 };

/** Parses a size on the command line: a whole number of bytes, with K, M, G or T. */
export function byteCount(text: string): number {
  const match = /^(\d+)([kmgt]?)(?:i?b)?$/i.exec(text);
  if (!match?.[1]) throw new InvalidArgumentError('expected a size in bytes with an optional K, M, G or T suffix');
  return Number(match[1]) * (UNITS[(match[2] ?? '').toLowerCase()] as number);
}

/** Parses a count, with K, M or G. */
export function scaledCount(text: string): number {
  const unit = /[kmg]$/i.exec(text)?.[0] ?? '';
  const count = parseUnsigned(text.slice(0, text.length - unit.length));
  if (count === undefined) throw new InvalidArgumentError('expected an integer with an optional K, M or G suffix');
  return count * (UNITS[unit.toLowerCase()] as number);
}

/** As `scaledCount`, at least 1. */
export function wholeNumber(text: string): number {
  const count = scaledCount(text);
  if (count < 1) throw new InvalidArgumentError('expected a positive integer');
  return count;
}

/** Parses a comma-separated list of names. The result has the order of `known`. */
export function listOf<T extends string | { readonly name: string }>(known: readonly T[]): (text: string) => T[] {
  return (text) => {
    const words = text.split(',');
    const unknown = words.find((word) => !known.some((item) => nameOf(item) === word));
    if (unknown !== undefined) throw new InvalidArgumentError(`"${unknown}" is not one of ${namesOf(known)}`);
    return known.filter((item) => words.includes(nameOf(item)));
  };
}

export function namesOf(items: readonly (string | { readonly name: string })[]): string {
  return items.map(nameOf).join(', ');
}

function nameOf(item: string | { readonly name: string }): string {
  return typeof item === 'string' ? item : item.name;
}

export function atMost(max: number, parse: (text: string) => number): (text: string) => number {
  return (text) => {
    const value = parse(text);
    if (value > max) throw new InvalidArgumentError(`expected at most ${max}`);
    return value;
  };
}

export function positiveSeconds(text: string): number {
  const seconds = Number(text);
  if (!(seconds > 0 && seconds <= 3600)) throw new InvalidArgumentError('expected a number of seconds above 0, and at most 3600');
  return seconds;
}

export function existingDirectory(path: string): string {
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`${path} is not a directory; create or mount it first`);
  return resolve(path);
}
