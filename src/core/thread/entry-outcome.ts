/** The output of most turns is the last text of their answer. An entry does not store that text once more. */
import type { ThreadMessage } from './message';
import type { EndedTurn, TurnOutcome } from './records';

export function shortenOutcome(outcome: TurnOutcome, answer: ThreadMessage): TurnOutcome {
  const text = readLastText(answer);
  const output = 'output' in outcome ? outcome.output : undefined;
  const isLastText = text !== undefined && output !== undefined && 'value' in output && output.value === text;
  return isLastText && !('note' in outcome) ? { output: { value: null }, isLastText } : outcome;
}

export function readOutcome({ outcome, messages }: EndedTurn): TurnOutcome {
  return 'isLastText' in outcome ? { output: { value: readLastText(messages.at(-1)) } } : outcome;
}

function readLastText(answer: ThreadMessage | undefined): string | undefined {
  const last = answer?.parts.at(-1);
  return last?.type === 'text' ? last.text : undefined;
}
