import { headroomOf } from '../src/ds/ops/headroom.js';

it.each([
  ['a sixteenth of their space on equal targets', [1600, 1600], [100, 100]],
  ['none on a target that is fuller than the rest', [1400, 1700, 1700], [0, 200, 200]],
  ['none on a silent target, which does not lower the mean', [undefined, 1600], [0, 100]],
  ['none without a report', [undefined], [0]],
])('the headroom is %s', (_, available, headroom) => {
  expect(headroomOf(available)).toEqual(headroom);
});
