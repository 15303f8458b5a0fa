/** Applies a summary to messages that a hook has changed. Their indexes differ from the transcript's, so answers are counted from the end. */
import type { ModelMessage } from 'ai';
import type { Summary } from '../../storage/transcript/entries';
import { afterSummary } from '../../storage/transcript/reasoning';
import { summaryText } from '../../storage/transcript/view';

const SUMMARY_OPENING = summaryText({ text: '', corrections: [], until: 0, since: 0 });

/** Returns the index in `changed` from which messages stay. `kept`: the messages that stay in the transcript. */
export function findFirstKept(changed: readonly ModelMessage[], kept: readonly ModelMessage[]): number {
  const count = kept.filter(({ role }) => role === 'assistant').length;
  const answers = changed.flatMap(({ role }, index) => (role === 'assistant' ? [index] : []));
  return (count === 0 ? undefined : answers.slice(-count)[0]) ?? changed.length;
}

/** Replaces the older answers and results. The task, and all that the user or the hook has said, stay as the hook left them. */
export function applySummary(
  changed: readonly ModelMessage[],
  summary: Summary,
  kept: readonly ModelMessage[],
): ModelMessage[] {
  const first = findFirstKept(changed, kept);
  const isSaid = ({ role, content }: ModelMessage): boolean =>
    (role === 'user' || role === 'system') &&
    !(typeof content === 'string' && content.startsWith(SUMMARY_OPENING));
  return [
    ...changed.slice(0, first).filter(isSaid),
    { role: 'user', content: summaryText({ ...summary, corrections: [], userWords: [] }) },
    ...changed.slice(first).flatMap(afterSummary),
  ];
}

export function isSameList(some: readonly ModelMessage[], others: readonly ModelMessage[]): boolean {
  return some.length === others.length && some.every((message, index) => message === others[index]);
}
