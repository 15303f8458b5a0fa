/** Decisions for the task's log about calls that were, or may have been, paid twice. */
import { CALL_REPEATED, type Decision } from '../../core/event-log/decision';
import { type CallEntry, type CallJournal, callIndex } from '../../storage/calls/call-journal';

/**
 * Returns the decision about paid calls of models that this attempt repeated with a different request.
 * `tools`: calls of tools that only earlier attempts made.
 */
export function changedDecision(changed: readonly CallEntry[], tools: readonly CallEntry[]): Decision {
  const names = (entries: readonly CallEntry[]): string[] => [...new Set(entries.map(({ name }) => name))];
  const [calls, cause] =
    changed.length === 1
      ? ['A call', 'its request has changed; it was']
      : [`${changed.length} calls`, 'their requests have changed; they were'];
  const stands =
    tools.length === 0
      ? ''
      : `; calls of tools in these attempts were not repeated: ${names(tools).join(', ')}`;
  return {
    type: CALL_REPEATED,
    rationale: `${calls} of ${names(changed).join(', ')} in earlier attempts could not be reused, because ${cause} made and paid again${stands}`,
    evidence: {
      kind: 'model',
      changed: changed.length,
      names: names(changed),
      ...(tools.length === 0 ? {} : { tools: names(tools) }),
    },
  };
}

/** Returns a decision for each call that was repeated because its result was not recorded. */
export function repeatedDecisions(unseen: readonly CallEntry[], journal: CallJournal): Decision[] {
  const calls = new Map<string, CallEntry[]>();
  for (const entry of unseen) calls.set(entry.call, [...(calls.get(entry.call) ?? []), entry]);
  return [...calls].flatMap(([key, lost]) => {
    const [{ name, kind, unordered } = { name: '', kind: 'model', unordered: undefined }] = lost;
    const isNumbered = kind === 'model' && unordered === undefined;
    const unnumbered = `A call of ${kind === 'tool' ? 'the tool ' : ''}${name}`;
    const tries = journal.countTries(key);
    if (tries < 2) return [];
    const times = lost.length === 1 ? 'once' : `${lost.length} times`;
    return [
      {
        type: CALL_REPEATED,
        rationale: `${isNumbered ? `Call ${callIndex(key) + 1} (${name})` : unnumbered} was started ${times} without a recorded result; it was made again, and may have been paid twice`,
        evidence: {
          ...(isNumbered ? { call: callIndex(key) } : {}),
          kind,
          name,
          tries,
          unseen: lost.length,
        },
      },
    ];
  });
}
