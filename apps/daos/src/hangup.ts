let isListening = false;

/** Makes the loss of the terminal, such as the end of an SSH session, interrupt the command as Ctrl-C does, so that it cleans up. */
export function interruptOnHangup(): void {
  if (isListening) return;
  isListening = true;
  let isFirst = true;
  process.on('SIGHUP', () => {
    // The kernel and the shell may each send one, and a second interrupt would end the process at once.
    if (isFirst) process.emit('SIGTERM');
    isFirst = false;
  });
  // Writes to a terminal that is gone fail.
  process.stderr.on('error', () => undefined);
}
