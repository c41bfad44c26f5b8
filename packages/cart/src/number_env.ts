import type { Environment } from '@daos/gurt';

/** A number that is not negative; undefined when the variable is not set or holds anything else. */
export function numberEnv(name: string, environment: Environment = process.env): number | undefined {
  const text = environment[name]?.trim();
  const value = Number(text);
  return text && Number.isFinite(value) && value >= 0 ? value : undefined;
}
