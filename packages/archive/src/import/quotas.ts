import type { Container, PropValues } from '@daos/client';
import { isDaosError } from '@daos/common';
import { describeError } from '@daos/control';

/** The attribute in which a standby has the quotas of its original as of the last archive, unless there were none. Backups omit it. */
export const ORIGINAL_QUOTAS = 'daos.original_quotas';
const NAMES = ['quota', 'total_quota'] as const;

interface Change {
  readonly name: string;
  readonly from: bigint;
  readonly to: bigint;
}

/** The value of `ORIGINAL_QUOTAS`, such as `quota:1048576,total_quota:0`. */
export function quotasText(props: PropValues): string | undefined {
  return NAMES.some((name) => limitOf(props, name) > 0n) ? textOf(props) : undefined;
}

/** Applies to a standby the changes of its original's quotas. A limit that was set on the standby stays until the original's changes. */
export class QuotaChanges {
  private readonly raised: Change[] = [];
  private readonly lowered: Change[] = [];

  constructor(
    private readonly container: Container,
    private readonly notice: (text: string) => void,
  ) {}

  /** Raises limits, before the data arrives. */
  async begin(original: PropValues): Promise<void> {
    const { container } = this;
    const [stored] = await container.getAttrs([ORIGINAL_QUOTAS]).catch((error: unknown) => {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      return [];
    });
    const known = (stored ? Buffer.from(stored).toString() : textOf({})).split(',');
    for (const name of NAMES) {
      const to = limitOf(original, name);
      if (known.includes(`${name}:${to}`)) continue;
      const from = (await container.getProps([name]))[0]?.value;
      if (typeof from !== 'bigint' || from === to) continue;
      if (to > 0n && (from === 0n || to < from)) this.lowered.push({ name, from, to });
      else if (await this.set(name, to)) this.raised.push({ name, from, to });
    }
  }

  /** Lowers limits. Like `abort`, it never rejects. */
  async commit(): Promise<void> {
    const done = this.raised.splice(0);
    for (const change of this.lowered) if (await this.set(change.name, change.to)) done.push(change);
    for (const { name, to } of done) this.notice(`${name} is now ${to === 0n ? 'unlimited' : `${to} bytes`}, as in the original`);
  }

  async abort(): Promise<void> {
    for (const { name, from } of this.raised.splice(0)) await this.set(name, from);
  }

  private async set(name: string, bytes: bigint): Promise<boolean> {
    const { container } = this;
    try {
      await container.setProps({ [name]: bytes });
      return true;
    } catch (error) {
      const remedy = `daos container set-prop POOL ${container.label ?? container.uuid} ${name}:${bytes}`;
      this.notice(`${name} could not be changed (${describeError(error)}); the owner can run: ${remedy}`);
      return false;
    }
  }
}

function textOf(props: PropValues): string {
  return NAMES.map((name) => `${name}:${limitOf(props, name)}`).join(',');
}

/** 0: there is none. */
function limitOf(props: PropValues, name: string): bigint {
  const value = props[name];
  return typeof value === 'bigint' ? value : 0n;
}
