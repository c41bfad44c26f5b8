import { Container } from './container_state.js';
import { CheckRead } from './ops/check_read.js';
import { Fetch } from './ops/fetch.js';
import { List } from './ops/list/list.js';
import { Punch } from './ops/punch.js';
import { Query } from './ops/query.js';
import { Update } from './ops/update.js';

/** A container with what can be done in it. Each operation is one object that is used again and again. */
export class OpenContainer extends Container {
  readonly updates = new Update(this);
  readonly fetches = new Fetch(this);
  readonly punches = new Punch(this);
  readonly lists = new List(this);
  readonly queries = new Query(this);
  readonly readChecks = new CheckRead(this);
}
