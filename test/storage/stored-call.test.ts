import type { CallOutcome } from '../../src/core/delegation/call-outcome';
import { decodeOutcome, encodeOutcome } from '../../src/storage/transcript/stored-call';

/** The compiler demands a row for each new outcome. It cannot tell whether the decoder knows one. */
const OUTCOMES: { [Kind in CallOutcome['kind']]: Extract<CallOutcome, { kind: Kind }>[] } = {
  completed: [{ kind: 'completed' }],
  idle: [{ kind: 'idle' }],
  reused: [
    { kind: 'reused', from: 'equalCall' },
    { kind: 'reused', from: 'replacedAgent' },
  ],
  unfinished: [
    { kind: 'unfinished', isIdle: true, effect: 'none' },
    { kind: 'unfinished', isIdle: false, effect: 'partial' },
  ],
  failed: [
    { kind: 'failed', effect: 'none', returned: { kind: 'idle' } },
    { kind: 'failed', effect: 'possible', key: 'k', hasUsedOnce: true },
    { kind: 'failed', effect: 'uncertain' },
    { kind: 'failed', effect: 'possible', isReported: true },
  ],
  unanswered: [{ kind: 'unanswered', key: 'k' }],
  denied: [{ kind: 'denied', effect: 'partial' }],
  expired: [{ kind: 'expired' }],
  skipped: [
    { kind: 'skipped', after: 'no' },
    { kind: 'skipped', after: 'failure' },
  ],
  refused: [{ kind: 'refused', effect: 'none' }],
  invalid: [{ kind: 'invalid' }],
};

test.each(Object.values(OUTCOMES).flat())('an outcome is read as it was stored: %j', (outcome) => {
  const hasRun = outcome.kind === 'failed' && { hasRun: true as const };
  expect(decodeOutcome({ ...encodeOutcome(outcome), ...hasRun })).toEqual(outcome);
});
