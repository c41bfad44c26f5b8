import { serviceView, type PoolEvidence } from './evidence.js';
import type { Finding } from './finding.js';
import { memberFindings } from './member_findings.js';
import { containerLabelFindings, orphanContainerFindings, poolLabelFindings } from './name_findings.js';
import { serviceFindings } from './service_findings.js';

/**
 * The inconsistencies of a pool, in the order of the passes. Pure. The repair steps of each assume this evidence, so the pool must be
 * inspected again after every repair.
 */
export function detect(evidence: PoolEvidence): Finding[] {
  const service = serviceView(evidence);
  const first = serviceFindings(evidence, service);
  if (!service) return first;
  return [
    ...first,
    ...memberFindings(evidence, service),
    ...poolLabelFindings(evidence, service),
    ...orphanContainerFindings(evidence, service),
    ...containerLabelFindings(service),
  ];
}
