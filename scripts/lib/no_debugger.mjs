// @ts-check

/**
 * Without a listener, SIGUSR1 opens a debugger port that any local user can connect to. Batch systems send it to whole jobs.
 * @returns {void}
 */
export function keepDebuggerClosed() {
  if (!/--inspect/.test(`${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS'] ?? ''}`)) process.on('SIGUSR1', () => undefined);
}
