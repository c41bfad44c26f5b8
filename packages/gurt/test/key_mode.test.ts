import { keyModeMax } from '../src/key_mode.js';

it('lets the group read a key only if root owns it and the daemon is not root', () => {
  expect([keyModeMax(0, 1000), keyModeMax(1000, 1000), keyModeMax(0, 0)]).toEqual([0o440, 0o400, 0o400]);
});
