import { assertNever, shownJson } from '../../../core/values/json';
import type { TaskPart } from '../../../core/streams/part';
import { STOP_REASONS, type StopReason } from '../../../core/thread/stop-reason';
import type { Output } from '../../../cli-kit/output';
import { displayAgent } from '../../../core/naming/display-names';

/** Prints the parts of one turn: the answer as it arrives, and a line per tool call. */
export class TurnLines {
  /** Steps that answer another agent instead of the person. */
  private readonly delegates = new Set<string>();
  /** The latest block of the answer, as it was printed. */
  private last: { readonly block: string; text: string } | undefined;
  private isInLine = false;

  constructor(private readonly output: Output) {}

  write(part: TaskPart): void {
    if (
      part.type === 'step' &&
      part.caller !== undefined &&
      (!part.handoff || this.delegates.has(part.caller))
    )
      this.delegates.add(part.step);
    switch (part.type) {
      case 'text':
        if (part.data)
          return this.note(
            `${part.data.type} ${shownJson('data' in part.data ? part.data.data : part.data)}`,
          );
        return this.delegates.has(part.step) ? undefined : this.text(part.block, part.text);
      case 'toolCall':
        return this.note(`${part.tool} ${shownJson(part.input)}`);
      case 'toolResult':
        return part.error === undefined ? undefined : this.note(`${part.tool} failed`);
      case 'step':
        return part.state === 'undone' ? this.note(`${displayAgent(part.agent)} was undone`) : undefined;
      case 'reset':
        if (this.delegates.has(part.step) || this.last === undefined) return undefined;
        this.last = undefined;
        return this.note('The answer starts again.');
      case 'question':
        return this.endLine();
      case 'reasoning':
        return undefined;
      default:
        return assertNever(part);
    }
  }

  /** Prints the answer, unless it was streamed. */
  end(answer: unknown, reason?: StopReason, unfinishedNote = ''): void {
    const whole = typeof answer === 'string' ? answer : JSON.stringify(answer);
    // A text ends with the note, which has not streamed.
    const text = whole.endsWith(unfinishedNote)
      ? whole.slice(0, whole.length - unfinishedNote.length)
      : whole;
    if (text !== '' && this.last?.text.trim() !== text.trim()) this.text('', text);
    if (unfinishedNote !== '') this.text('unfinished', unfinishedNote);
    if (reason !== undefined) this.note(STOP_REASONS[reason]);
    this.endLine();
    this.output.line();
  }

  endLine(): void {
    if (this.isInLine) this.output.line();
    this.isInLine = false;
  }

  private text(block: string, text: string): void {
    if (this.last?.block !== block) {
      this.endLine();
      this.last = { block, text: '' };
    }
    this.last.text += text;
    this.output.text(text);
    this.isInLine = !text.endsWith('\n');
  }

  note(text: string): void {
    this.endLine();
    this.output.line(this.output.paint('dim', `  · ${text}`));
  }
}
