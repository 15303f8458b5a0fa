/** Prints the card of a question. */
import type { CardCall, QuestionCard } from '../../core/cards/card';
import { displayStep } from '../../core/naming/display-names';
import { shortHash } from '../../core/task/details';
import { oneLine } from '../../core/text/one-line';
import { type Output, stamp } from '../output';

/** Writes the whole card, with the advice for developers last. */
export function writeCard(card: QuestionCard, output: Output): void {
  for (const line of card.title.split('\n')) output.line(output.paint('bold', plain(line)));
  output.line(`  ${[`task ${card.task}`, ...listCardFacts(card)].join(' · ')}`);
  for (const reason of card.reasons) output.line(`  ${plain(reason)}`);
  for (const warning of card.warnings) output.warn(plain(warning));
  for (const { label, value } of card.details) {
    output.line();
    output.line(`  ${plain(label)}:`);
    for (const line of JSON.stringify(value, null, 2).split('\n')) output.line(`  ${line}`);
  }
  writeEarlierCalls(card, output);
  writeAnswers(card, output);
  if (card.advice.length > 0) output.line();
  for (const advice of card.advice) output.line(`  For developers: ${plain(advice)}`);
}

/** Returns the step, the people and the deadline of a card as short phrases. */
export function listCardFacts({ step, tenant, owner, context, from, until }: QuestionCard): string[] {
  const facts = [
    `step ${displayStep(step)}`,
    tenant && `tenant ${tenant}`,
    owner && `owner ${plain(owner)}`,
    context && `context ${JSON.stringify(context)}`,
    from && `from: ${plain(from.join(', '))}`,
    until && `until ${stamp(until)} UTC`,
  ];
  return facts.filter((fact) => typeof fact === 'string');
}

/** Returns the command that answers the card. It has no `yes|no`, because a shell would read `|` as a pipe. */
export function formatAnswerCommand({ task, step, hash, from, answers = [] }: QuestionCard): string {
  const who = from === undefined ? '' : ' --as NAME';
  const note = answers.some(({ needsNote }) => needsNote) ? ' --note "..."' : '';
  return `npx --no-install cadre answer ${task} ${step} ANSWER --hash ${shortHash(hash)}${who}${note}`;
}

function writeEarlierCalls({ earlierCalls, omittedCalls }: QuestionCard, output: Output): void {
  if (earlierCalls.length === 0) return;
  output.line();
  output.line(
    omittedCalls === 0 ? '  Earlier calls:' : `  Earlier calls, without ${omittedCalls} older ones:`,
  );
  for (const call of earlierCalls) output.line(`  ${formatCall(call)}`);
}

function formatCall({ name, input, result, outcome, originalTask }: CardCall): string {
  const given = input === undefined ? '' : ` ${JSON.stringify(input)}`;
  const returned = result === undefined ? '' : ` → ${JSON.stringify(result)}`;
  return `${plain(name)}${given}${returned} (${outcome}${originalTask ? `, in ${originalTask}` : ''})`;
}

function writeAnswers({ answers }: QuestionCard, output: Output): void {
  if (answers === undefined || answers.length === 0) return;
  output.line();
  if (answers.every(({ effect }) => effect === undefined))
    return output.line(`  answers  ${plain(answers.map(({ answer }) => answer).join(', '))}`);
  const width = Math.max(...answers.map(({ answer }) => answer.length));
  for (const { answer, effect = '' } of answers) output.line(`  ${answer.padEnd(width)}  ${plain(effect)}`);
}

/** Removes the styles of a terminal too, which could hide a part of the text. */
function plain(text: string): string {
  return oneLine(text, Infinity);
}
