import { formatBytes } from './text/size.js';

/** One target of a pool, as `pool query-targets` shows it. */
export interface TargetInfo {
  /** `up_in`, `down_out` and so on. */
  readonly state: string;
  readonly tiers: readonly { readonly mediaType: 'scm' | 'nvme'; readonly totalBytes: bigint; readonly freeBytes: bigint }[];
  readonly memFileBytes: bigint;
  readonly mdOnSsd: boolean;
}

export function formatTargetInfo({ state, tiers }: TargetInfo): string {
  const texts = tiers.map(
    ({ mediaType, totalBytes, freeBytes }, index) =>
      `- Storage tier ${index} (${mediaType.toUpperCase()}):\n  Total size: ${formatBytes(totalBytes)}\n  Free: ${formatBytes(freeBytes)}\n`,
  );
  return `Target: state ${state}\n${texts.join('')}`;
}

export function targetInfoJson({ state, tiers, memFileBytes, mdOnSsd }: TargetInfo): Record<string, unknown> {
  return {
    target_state: state,
    space: tiers.map((tier) => ({ total: tier.totalBytes, free: tier.freeBytes, min: 0, max: 0, mean: 0, media_type: tier.mediaType })),
    mem_file_bytes: memFileBytes,
    md_on_ssd_active: mdOnSsd,
  };
}
