/** Compares the new answers of one step with the recorded ones, field by field. */
import { canonicalJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { hashJson } from '../../../util/hash-json';
import type { ProposedCall } from '../call/types';
import { formatChange } from '../core/format-change';
import {
  type ChangedField,
  type TextChange,
  joinText,
  listChangedFields,
  listReplacedFacts,
  nameField,
} from './changed-fields';
import { type AnswerPair, type CallPair, type Pairing, pairCalls } from './pair-calls';
import { OUTPUT, readOutput } from './read-output';
import type { FieldChange } from './rehearsal';

/** Two texts for a scorer. `record` is the name under which its verdict is stored. */
export interface Question {
  readonly record: 'score' | `score-${string}`;
  readonly expected: string;
  readonly output: string;
}

export interface Difference {
  readonly kind: 'writes' | 'reads' | 'texts';
  /** `value` includes new and lost calls. `answer` is the plain text of an answer. */
  readonly aspect: 'value' | 'order' | 'answer' | TextChange;
  /** The tools or the field that differ, without their values. */
  readonly shape: string;
  readonly summary: string;
  readonly field?: string;
  readonly change?: Omit<FieldChange, 'call'>;
  /** Present for a text. */
  readonly question?: Question;
  /** True for a text whose tool call or output also has another value. */
  readonly followsValue?: boolean;
}

/** Returns the differences of each answer. `answers` are those of one step, in their order. */
export function compareAnswers(answers: readonly AnswerPair[]): Difference[][] {
  const missed = new Set<ProposedCall>();
  const madeEarly: string[] = [];
  const pairings = answers.map((one) => {
    const { pairs, added, removed: absent } = pairCalls(one, [...missed]);
    const removed = absent.filter((call) => !removeOnce(madeEarly, identify(call)));
    for (const { before, timing } of pairs) {
      if (timing === 'late') missed.delete(before);
      if (timing === 'early') madeEarly.push(identify(before));
    }
    for (const call of removed) missed.add(call);
    return { one, pairs, added, removed };
  });
  const postponed = new Set<ProposedCall>();
  return pairings.map(({ one, pairs, added, removed }) => {
    // The next call gets the recorded conversation, so a postponed tool call may appear in no new answer.
    const offered = removed.filter(({ name }) => !one.context?.removedTools.includes(name));
    const isEarly = pairs.some(({ timing }) => timing === 'early');
    const isSplit = !isEarly && pairs.length > 0 && added.length === 0;
    const waiting = isEarly ? offered : offered.filter((call) => isSplit && missed.has(call));
    for (const call of waiting) postponed.add(call);
    const lost = removed.filter((call) => missed.has(call) && !postponed.has(call));
    return [
      ...pairs.flatMap(({ before, after, fields }) => describeFields(chooseKind([before, after]), fields)),
      ...describeCalls(lost, added),
      ...(isEarly ? describeEarly(pairs, waiting) : describeSplit(pairs, waiting)),
      ...describeOrder(
        pairs
          .filter(({ timing, before }) => timing === 'late' && !postponed.has(before))
          .map(({ after }) => after),
        (names) => `the same calls in another order: ${names} in a later answer`,
      ),
      ...(hasSameValues(pairCalls(one, [])) ? compareTexts(one) : []),
    ];
  });
}

/** Returns true if the tool calls of the answers differ at most in their texts and their order. */
export function hasSameCalls(answers: AnswerPair): boolean {
  const [differences = []] = compareAnswers([answers]);
  return !differences.some(({ kind, aspect }) => kind !== 'texts' && aspect === 'value');
}

function hasSameValues({ pairs, added, removed }: Pairing): boolean {
  const isSame = ({ timing, fields }: CallPair): boolean =>
    timing === 'same' && fields.every(({ text }) => text);
  return added.length + removed.length === 0 && pairs.every(isSame);
}

/** A scorer gets a structured output as a whole. */
function compareTexts({ recorded, answer, context }: AnswerPair): Difference[] {
  const question = { record: 'score', expected: recorded.text, output: answer.text } as const;
  const [before, after] = [readOutput(recorded), readOutput(answer)];
  if (before !== undefined && after !== undefined)
    return describeFields(
      'texts',
      listChangedFields(before, after, [OUTPUT], context?.fixedFields ?? []),
      question,
    );
  const change = { before: before ?? recorded.text, after: after ?? answer.text };
  if ((before ?? after) !== undefined) return describeFields('texts', [{ path: [OUTPUT], ...change }]);
  if (recorded.text.trim() === answer.text.trim()) return [];
  return [{ kind: 'texts', aspect: 'answer', shape: '', summary: 'another text', change, question }];
}

function describeFields(
  kind: Difference['kind'],
  fields: readonly ChangedField[],
  whole?: Question,
): Difference[] {
  const followsValue = fields.some(({ text }) => text === undefined);
  return fields.map(({ path, before, after, text }) => {
    const field = nameField(path);
    const label = [`${path[0]}:`, nameField(path.slice(1))].join(' ').trim();
    const facts =
      text === 'facts' ? listReplacedFacts(before, after).map((side) => side.join(', ') || 'nothing') : [];
    return {
      kind,
      aspect: text ?? 'value',
      field,
      shape: `${field} ${text ?? 'value'}`,
      summary: `${label} ${facts.length > 0 ? `(with ${facts.join(' → ')}) ` : ''}${formatChange(before, after)}`,
      change: { path: path.join('.'), ...omitUndefined({ before, after }) },
      ...(text && { followsValue, question: whole ?? makeQuestion(joinText(before), joinText(after)) }),
    };
  });
}

function makeQuestion(expected: string, output: string): Question {
  return { record: `score-${hashJson([expected, output])}`, expected, output };
}

function describeCalls(lost: readonly ProposedCall[], added: readonly ProposedCall[]): Difference[] {
  return [true, false].flatMap((writes) => {
    const before = lost.filter((call) => call.writes === writes);
    const after = added.filter((call) => call.writes === writes);
    if (before.length + after.length === 0) return [];
    const summary = `${listNames(before) || 'no call'} → ${listNames(after) || 'no call'}`;
    const kind = writes ? 'writes' : 'reads';
    return [{ kind, aspect: 'value', shape: summary, summary, change: { before, after } } as const];
  });
}

function describeEarly(pairs: readonly CallPair[], waiting: readonly ProposedCall[]): Difference[] {
  const listCalls = (wanted: CallPair['timing']): ProposedCall[] =>
    pairs.filter(({ timing }) => timing === wanted).map(({ after }) => after);
  const [early, same] = [listCalls('early'), listCalls('same')];
  if (waiting.length > 0)
    return describeOrder(
      [...early, ...waiting],
      () => `the same calls in another order: ${listNames(early)} before ${listNames(waiting)}`,
    );
  return describeOrder(early, (names) =>
    same.length > 0
      ? `the same calls together: ${listNames(same)} with ${names}`
      : `the same calls in another order: ${names} in an earlier answer`,
  );
}

function describeSplit(pairs: readonly CallPair[], waiting: readonly ProposedCall[]): Difference[] {
  const made = listNames(pairs.map(({ after }) => after));
  const describe = (names: string): string =>
    `fewer calls together: ${made} without ${names}, which may follow or be lost`;
  return describeOrder(waiting, describe).map((one) => ({ ...one, change: { before: waiting, after: [] } }));
}

function describeOrder(moved: readonly ProposedCall[], describe: (names: string) => string): Difference[] {
  if (moved.length === 0) return [];
  const summary = describe(listNames(moved));
  return [{ kind: chooseKind(moved), aspect: 'order', shape: summary, summary }];
}

function chooseKind(calls: readonly ProposedCall[]): Difference['kind'] {
  return calls.some(({ writes }) => writes) ? 'writes' : 'reads';
}

function listNames(calls: readonly ProposedCall[]): string {
  return calls
    .map(({ name }) => name)
    .sort()
    .join(', ');
}

function identify({ name, input }: ProposedCall): string {
  return canonicalJson([name, input]);
}

function removeOnce(items: string[], item: string): boolean {
  const index = items.indexOf(item);
  if (index >= 0) items.splice(index, 1);
  return index >= 0;
}
