import type { Envelope } from '../../core/attempt/envelope';
import type { AttemptClock } from './attempt-clock';
import type { AttemptController } from './attempt-controller';
import type { AttemptOptions } from './attempt-options';
import type { Heartbeat } from './heartbeat';
import type { AttemptScope } from './scope';

/** The values that all parts of an attempt share. */
export interface AttemptBasis extends AttemptOptions {
  readonly scope: AttemptScope;
  readonly envelope: Envelope;
  /** Number of the attempt, starting at 1. */
  readonly number: number;
  readonly controller: AttemptController;
  readonly clock: AttemptClock;
  readonly heartbeat: Heartbeat;
}
