/** What a server before 0.5.0 does not report of a container's space. */
export const NO_TOTALS = { retainedBytes: 0, totalQuotaBytes: 0 } as const;
