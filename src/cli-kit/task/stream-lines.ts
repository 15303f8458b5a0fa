import type { StreamedText } from '../../client/streams/task-stream';
import { AGGREGATE_STEP, PLAN_STEP } from '../../core/naming/names';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import type { Output } from '../output';
import { firstCharacters } from '../../core/text/one-line';
import { displayStep } from '../../core/naming/display-names';

/** Maximum length of a line in characters. Longer lines are split. */
const LINE_LENGTH = 100;
/** Indentation as wide as the time before an event. */
const MARGIN = ' '.repeat(6);

/** Writes streamed text as whole lines, so that the text of several steps does not mix. */
export class StreamLines {
  /** Unfinished line by step. */
  private readonly begun = new Map<string, { readonly attempt: number; readonly text: string }>();

  constructor(private readonly output: Output) {}

  write({ step, attempt, text, skipped }: StreamedText): void {
    if (this.begun.get(step)?.attempt !== attempt) this.endLine(step);
    const before = this.begun.get(step)?.text ?? '';
    const lines = `${before}${skipped === undefined ? '' : '… '}${text}`.split('\n').flatMap(splitLine);
    this.begun.set(step, { attempt, text: lines.pop() ?? '' });
    for (const line of lines) this.line(step, line);
  }

  /** Writes the unfinished lines of the step in `event`, because no more text will follow. */
  end(event: LoggedTaskEvent): void {
    const step = aboutOf(event);
    if (step === undefined) return;
    for (const begun of this.begun.keys()) if (partOf(begun) === step) this.endLine(begun);
  }

  private endLine(step: string): void {
    this.line(step, this.begun.get(step)?.text ?? '');
    this.begun.delete(step);
  }

  private line(step: string, text: string): void {
    const shown = text.replace(/\p{Cc}+/gu, ' ').trimEnd();
    if (shown === '') return;
    this.output.line(this.output.paint('dim', `${MARGIN}  ${displayStep(step).padEnd(12)}  │ ${shown}`));
  }
}

/** The ids of a step's voters and of the leader's work on it have the form `STEP/...`. */
function partOf(id: string): string {
  return id.split('/')[0] ?? id;
}

function aboutOf(event: LoggedTaskEvent): string | undefined {
  if ('step' in event) return typeof event.step === 'string' ? event.step : event.step.id;
  if (event.type === 'planned' || event.type === 'planFailed') return PLAN_STEP;
  return event.type === 'aggregated' || event.type === 'aggregateFailed' ? AGGREGATE_STEP : undefined;
}

/** Splits a long line, at spaces if possible. */
function splitLine(line: string): string[] {
  const parts: string[] = [];
  let rest = line;
  while (rest.length > LINE_LENGTH) {
    const blank = rest.lastIndexOf(' ', LINE_LENGTH);
    const length = blank > 0 ? blank + 1 : firstCharacters(rest, LINE_LENGTH).length;
    parts.push(rest.slice(0, length));
    rest = rest.slice(length);
  }
  return [...parts, rest];
}
