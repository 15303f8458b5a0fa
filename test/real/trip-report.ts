/** Judges and formats the runs of the README's team. */
import { readText } from './answers';
import type { Booking } from './booking-service';
import type { ModelCall } from './model-proxy';

/** Failures that the model's answers cause. A timeout or an outage shows nothing about the model. */
const MODEL_FAILURES: readonly string[] = ['WorkIncomplete', 'ModelOutputInvalid'];

export interface TripRun {
  readonly city: string;
  readonly bookings: readonly Booking[];
  readonly calls: readonly ModelCall[];
  /** The questions that a person has got. */
  readonly questions: readonly string[];
  /** Failure type of the task. Undefined if it has completed. */
  readonly failure: string | undefined;
  /** Failure types of its steps, including the bookers. Omits StepFailed, which only passes a failure on. */
  readonly stepFailures: readonly string[];
  readonly seconds: number;
}

export function judgeRun({
  bookings,
  questions,
  failure,
  stepFailures,
}: TripRun): 'whole trip' | 'asked' | 'nothing' | 'wrong' | 'inconclusive' {
  if (questions.length > 0) return 'asked';
  const kept = bookings.filter(({ isUndone }) => !isUndone).map(({ what }) => what);
  if (failure === undefined) return kept.sort().join() === 'car,flight,hotel' ? 'whole trip' : 'wrong';
  if (kept.length > 0) return 'wrong';
  const isCausedByModel =
    stepFailures.length > 0 && stepFailures.every((type) => MODEL_FAILURES.includes(type));
  return failure === 'StepFailed' && isCausedByModel ? 'nothing' : 'inconclusive';
}

/** Returns a Markdown table with one row per run, and the number of whole trips. */
export function formatRuns(runs: readonly TripRun[]): string {
  const head = ['city', 'outcome', 'bookings made', 'undone', 'model calls', 'failure', 'time'];
  const rows = runs.map((run) => [
    run.city,
    judgeRun(run),
    run.bookings.map(({ what, city }) => (city === run.city ? what : `${what} (${city})`)).join(', ') || '-',
    String(run.bookings.filter(({ isUndone }) => isUndone).length),
    String(run.calls.length),
    run.stepFailures.join(', ') || (run.failure ?? '-'),
    `${Math.round(run.seconds)} s`,
  ]);
  const widths = head.map((_, column) => Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)));
  const lines = [head, widths.map((width) => '-'.repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`,
  );
  const whole = runs.filter((run) => judgeRun(run) === 'whole trip').length;
  return `${lines.join('\n')}\n\nWhole trips: ${whole} of ${runs.length}.`;
}

/** Returns the new or changed messages of each call, followed by the model's answer. */
export function formatConversation(calls: readonly ModelCall[]): string {
  const lines = calls.flatMap((call, index) => {
    const earlier = formatMessages(calls[index - 1]);
    const added = formatMessages(call).filter((line, position) => line !== earlier[position]);
    return [...added, `call ${index + 1}: ${formatAnswer(call)}`];
  });
  return lines.map((line) => `  ${line}`).join('\n');
}

function formatMessages(call: ModelCall | undefined): string[] {
  const sent = (call?.request.messages ?? []).filter(({ role }) => role !== 'assistant');
  return sent.map(({ role, content }) => `${role}: ${JSON.stringify(content)}`);
}

function formatAnswer({ events }: ModelCall): string {
  const choices = events.flatMap((event) => event.choices ?? []);
  const text = events.map(readText).join('');
  const tools = choices
    .flatMap(({ delta }) => delta?.tool_calls ?? [])
    .map(({ function: tool }) => `${tool.name}(${tool.arguments})`);
  const reason = choices.at(-1)?.finish_reason ?? 'unfinished';
  return [...(text === '' ? [] : [JSON.stringify(text)]), ...tools, `[${reason}]`].join(' ');
}
