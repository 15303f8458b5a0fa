import { lastCharacters, truncate } from '../../core/text/one-line';

/** Length of the beginning and of the end that the model gets. */
const KEPT = 16_000;
const STOPS_AT = 16 * 1024 * 1024;

/** Cuts the middle out of output that is over the limit, so that it is not copied between threads. */
export function limitOutput(text: string): string {
  return text.length > STOPS_AT + KEPT ? text.slice(0, STOPS_AT) + text.slice(-KEPT) : text;
}

/** The output of a command, without its middle if it is long. */
export class CommandOutput {
  private start = '';
  private end = '';
  private length = 0;

  /** True if the command must be stopped. */
  get isTooLong(): boolean {
    return this.length > STOPS_AT;
  }

  get text(): string {
    const { start, end, length } = this;
    if (length <= 2 * KEPT) return start;
    return `${truncate(start, KEPT)}\n[the middle of ${length} characters is left out]\n${lastCharacters(end, KEPT)}`;
  }

  add(text: string): void {
    this.length += text.length;
    if (this.start.length < 2 * KEPT) this.start += text.slice(0, 2 * KEPT);
    this.end = (this.end + text.slice(-2 * KEPT)).slice(-2 * KEPT);
  }
}
