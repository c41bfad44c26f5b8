import { indentText } from '@daos/control';
import type { BioHealthResp } from '@daos/proto/ctl/smd';

/** The health statistics that a device reports. A directory has no SMART data, so zeros for temperature and the like are not printed. */
export function healthText(health: BioHealthResp | undefined): string {
  if (!health) return 'Health Stats Unavailable\n';
  const { timestamp, temperature } = health;
  const lines = [
    ...(timestamp === 0n ? [] : [`Timestamp:${new Date(Number(timestamp) * 1000).toISOString().replace('Z', '+00:00')}`]),
    ...(temperature === 0
      ? []
      : [`Temperature:${temperature}K(${(temperature - 273.15).toFixed(2)}C)`, `Media Errors:${health.mediaErrs}`]),
    `Read Errors:${health.bioReadErrs}`,
    `Write Errors:${health.bioWriteErrs}`,
    `Unmap Errors:${health.bioUnmapErrs}`,
    `Checksum Errors:${health.checksumErrs}`,
  ];
  return `Health Stats:\n${indentText(`${lines.join('\n')}\n`)}`;
}

export function healthJson(health: BioHealthResp | undefined): Record<string, unknown> | null {
  if (!health) return null;
  return {
    timestamp: health.timestamp,
    temperature: health.temperature,
    media_errs: health.mediaErrs,
    bio_read_errs: health.bioReadErrs,
    bio_write_errs: health.bioWriteErrs,
    bio_unmap_errs: health.bioUnmapErrs,
    checksum_errs: health.checksumErrs,
  };
}
