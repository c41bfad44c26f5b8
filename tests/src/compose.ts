import { parse } from 'yaml';

import { printedBlocks } from './printed.js';

export const MINIO_PAGE = 'docs/getting-started/replacing-minio.md';

export interface ComposeService {
  readonly environment: Readonly<Record<string, string>>;
  readonly healthcheck: { readonly test: readonly string[] };
}

/** The service in the Compose file of `MINIO_PAGE`. */
export async function composeService(secret: string): Promise<ComposeService> {
  const [file = ''] = await printedBlocks(MINIO_PAGE, 'yaml');
  return (parse(file.replace('${S3_SECRET:?}', secret)) as { services: { daos: ComposeService } }).services.daos;
}
