/**
 * Converts a stored transcript of any release to today's types. Records are never rewritten, because the first write must
 * win. A new format therefore needs one more step here, and no test for a release in the loop or its rules.
 */
import type { EndedCall } from './ended-call';
import type { LoopState, TranscriptChange } from './entries';
import { decodeCall } from './stored-call';

export interface UpgradedTranscript {
  readonly calls: readonly EndedCall[];
  readonly state: LoopState;
}

/** `changes`: those of one conversation, from its first one to `last`. */
export function upgradeTranscript(
  changes: readonly TranscriptChange[],
  last: TranscriptChange,
): UpgradedTranscript {
  // Releases before 0.5.0 did not count calls.
  const hasUncountedCalls =
    last.state.calls === undefined &&
    changes.some(({ steps = [] }) => steps.some(({ tools, delegates }) => tools ?? delegates));
  return {
    calls: changes.flatMap(({ calls = [] }) => calls.map(decodeCall)),
    state: { ...last.state, ...(hasUncountedCalls && { hasUncountedCalls }) },
  };
}
