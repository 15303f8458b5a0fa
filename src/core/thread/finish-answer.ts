/** Completes the streamed parts of a turn with its recorded answer. The step's output decides the final text. */
import { canonicalJson, parseJson } from '../values/json';
import { type UiPart, endCall, hasEnded, isCall, isText, makeCall } from '../streams/ui-part';
import { type MessagePart, type ThreadMessage, UNFINISHED_TOOL } from './message';
import { ANSWER_STEP } from './turn';

export interface PartGroup {
  readonly step: string;
  /**
   * `pieces` and `answer`: half and whole answers of a model. `output` and `data`: text and parts from `context.stream`.
   * `asked`: the calls of a question that the page would not show otherwise.
   */
  readonly kind: 'pieces' | 'answer' | 'output' | 'data' | 'asked';
  readonly parts: Map<string, UiPart>;
  /** True if the answer calls tools, so that its text is not the final one. */
  readonly continues?: boolean;
  /** True if the page must not show the answer before the turn ends. */
  isHeld?: boolean;
}

/** A group as JSON. */
export interface StoredGroup extends Omit<PartGroup, 'parts'> {
  readonly parts: readonly UiPart[];
}

/** `answer`: undefined if the turn never started. `speaks`: returns true for a step that answers the user. */
export function finishAnswer(
  groups: readonly PartGroup[],
  answer: Pick<ThreadMessage, 'parts' | 'failure' | 'stopReason' | 'unfinished'> | undefined,
  speaks: (step: string) => boolean,
): PartGroup[] {
  const isComplete = answer !== undefined && answer.failure === undefined;
  const recorded = isComplete ? [...answer.parts] : [];
  // No step has streamed the note about unfinished work.
  const note = answer?.unfinished ? recorded.splice(-1) : [];
  const calls = recorded.filter((part) => part.type === 'tool');
  for (const { parts, step } of groups) {
    for (const [slot, part] of parts) {
      if (isText(part)) parts.set(slot, { ...part, state: 'done' });
      if (!isCall(part)) continue;
      const index = speaks(step) ? calls.findIndex(({ toolCallId }) => toolCallId === part.toolCallId) : -1;
      const [outcome = { error: UNFINISHED_TOOL }] = index < 0 ? [] : calls.splice(index, 1);
      if (!hasEnded(part)) parts.set(slot, endCall(part, outcome));
    }
  }
  if (!isComplete) return [...groups];
  const speaking = groups.filter(({ step }) => speaks(step));
  const texts = recorded.flatMap((part) => (part.type === 'text' ? [part.text] : []));
  const text = keepAcceptedTexts(speaking, answer.stopReason ? [...texts, ''] : texts);
  for (const group of groups) group.isHeld = false;
  // A worker of an earlier release does not mark the calls of an agent that does not stream.
  const unseen = speaking.some(({ kind }) => kind === 'answer') ? [] : calls;
  const missing = toUiParts([...unseen, ...(text === '' ? [] : [{ type: 'text' as const, text }])]);
  return [...groups, toAnswerGroup(missing), ...(note.length === 0 ? [] : [toAnswerGroup(toUiParts(note))])];
}

function toAnswerGroup(parts: readonly UiPart[]): PartGroup {
  const slots = parts.map((part, index) => [String(index), part] as const);
  return { step: ANSWER_STEP, kind: 'answer', parts: new Map(slots) };
}

/** Converts the parts that the model has seen. Turns of earlier releases have no others. */
export function toUiParts(parts: readonly MessagePart[]): UiPart[] {
  return parts.flatMap((part): UiPart[] => {
    if (part.type === 'text') return [{ ...part, state: 'done' }];
    return part.type === 'tool' ? [endCall(makeCall(part), part)] : [];
  });
}

/** Removes the texts of answers that were sent back to the model. Returns the end of the output that no group has. */
function keepAcceptedTexts(groups: readonly PartGroup[], recorded: readonly string[]): string {
  const output = recorded.at(-1) ?? '';
  const earlier = squash(recorded.slice(0, -1).join(''));
  const answers = groups.filter(
    ({ kind, continues }) => kind === 'pieces' || (kind === 'answer' && !continues),
  );
  // An answer that was cut off or paused continues in the next one.
  let rest = squash(output);
  const final = answers.toReversed().filter((group) => {
    const isWhole =
      rest !== '' &&
      listEndings(group).some((ending) => squash(ending) === rest || isSameJson(ending, output));
    const text = isWhole ? rest : squash(joinText(group));
    if (!rest.endsWith(text)) return false;
    rest = rest.slice(0, rest.length - text.length);
    return true;
  });
  const streamed = groups
    .filter(({ continues }) => !continues)
    .map(joinText)
    .join('');
  if (rest !== '' && output.startsWith(streamed)) return output.slice(streamed.length);
  for (const group of answers) {
    // The transcript also keeps an answer after which the user said something.
    if ((rest === '' && final.includes(group)) || earlier.includes(squash(joinText(group)))) continue;
    for (const [slot, { type }] of group.parts) if (type === 'text') group.parts.delete(slot);
  }
  return rest === '' || squash(groups.map(joinText).join('')).endsWith(squash(output)) ? '' : output;
}

/** Returns the texts that may be the output. Commentary can precede it, and a page cannot take that back. */
function listEndings(group: PartGroup): string[] {
  if (group.isHeld) return [joinText(group)];
  const texts = [...group.parts.values()].flatMap((part) => (part.type === 'text' ? [part.text] : []));
  return texts.map((_text, index) => texts.slice(index).join(''));
}

function joinText({ parts }: PartGroup): string {
  return [...parts.values()].map((part) => (part.type === 'text' ? part.text : '')).join('');
}

/** The transcript has no blank texts, so comparisons ignore white space. */
function squash(text: string): string {
  return text.replaceAll(/\s+/g, '');
}

/** Compares a structured answer as the model wrote it with its recorded form. */
function isSameJson(one: string, other: string): boolean {
  const [first, second] = [parseJson(one), parseJson(other)];
  return first !== undefined && second !== undefined && canonicalJson(first) === canonicalJson(second);
}
