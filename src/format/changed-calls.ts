/** The lines that show the old and the new input of changed calls. */
import { type ChangedCall, REUSED_ANSWER } from '../core/delegation/changed-call';
import { displayStep } from '../core/naming/display-names';
import { PERSON } from '../core/naming/names';
import { escapeBidi } from '../core/text/escape-bidi';
import { canonicalJson } from '../core/values/json';

/** Number of equal characters that are shown before the first difference and after the last one. */
const CONTEXT_LENGTH = 80;
const LENGTH_MAXIMUM = 2000;

export function formatChangedCalls(calls: readonly ChangedCall[]): string[] {
  return calls.flatMap(({ step, agent, before, now }) => {
    const lines = [
      ...formatDifference('input', before.input, now.input),
      ...formatDifference('instruction', before.instruction, now.instruction),
    ];
    if (agent === PERSON && lines.length > 0) lines.push(REUSED_ANSWER);
    const shown = lines.length === 0 ? ['Only its `id` has changed.'] : lines;
    return [`call ${displayStep(step)} (${agent})`, ...shown.map((line) => `  ${line}`)];
  });
}

function formatDifference(field: string, before: unknown, now: unknown): string[] {
  const [old, fresh] = [canonicalJson(before), canonicalJson(now)];
  if (old === fresh) return [];
  const shorter = Math.min(old.length, fresh.length);
  let start = 0;
  while (start < shorter && old[start] === fresh[start]) start += 1;
  let end = 0;
  while (start + end < shorter && old.at(-1 - end) === fresh.at(-1 - end)) end += 1;
  const [head, tail] = [Math.max(0, start - CONTEXT_LENGTH), Math.max(0, end - CONTEXT_LENGTH)];
  return [`old ${field}: ${cutText(old, head, tail)}`, `new ${field}: ${cutText(fresh, head, tail)}`];
}

/** Leaves out `head` characters at the start of `text`, and `tail` at its end. */
function cutText(text: string, head: number, tail: number): string {
  const middle = text.slice(head, text.length - tail);
  const shown = `${head > 0 ? '…' : ''}${escapeBidi(middle.slice(0, LENGTH_MAXIMUM))}`;
  if (middle.length > LENGTH_MAXIMUM) return `${shown}… (--json has the rest, which may differ too)`;
  return tail > 0 ? `${shown}…` : shown;
}
