// Batch systems and systemd signal every process of a job. The application decides what that means, and the bridge ends when it does.
const JOB_SIGNALS = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGXCPU', 'SIGTSTP'] as const;

export function ignoreJobSignals(): void {
  for (const signal of JOB_SIGNALS) process.on(signal, () => undefined);
}
