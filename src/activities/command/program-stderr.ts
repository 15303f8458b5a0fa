/**
 * Passes a program's stderr on to the worker's log and to failures. Values of the program's environment
 * variables are hidden in both.
 */
import { stripVTControlCharacters } from 'node:util';
import { firstCharacters, lastCharacters, oneLine } from '../../core/text/one-line';
import { Secrets } from '../../core/text/secrets';
import type { AgentLog } from '../agent-log';

/** In characters. */
const TAIL_LENGTH = 1000;
const LINE_LENGTH = 1000;
/** Maximum number of lines that one run adds to the log. */
const LINES_MAXIMUM = 1000;

/** Returns the values of `variables` as secrets, each of which is replaced by `[NAME]`. */
export function secretsOf(variables: Readonly<Record<string, string>>): Secrets {
  const secrets = new Secrets();
  for (const [name, value] of Object.entries(variables)) secrets.addParts(value, `[${name}]`);
  return secrets;
}

export class ProgramStderr {
  /** End of the text so far, which may contain the beginning of a secret. */
  private pending = '';
  private line = '';
  private lines = 0;
  private kept = '';

  constructor(
    private readonly secrets: Secrets,
    private readonly log: AgentLog,
    private readonly program: string,
  ) {}

  take(text: string): void {
    this.pending = this.secrets.hide(this.pending + text);
    this.pass(Math.max(0, this.pending.length - Math.max(0, this.secrets.length - 1)));
  }

  /** Passes on the remaining text. Call it when the program has ended. */
  end(): void {
    this.pass(this.pending.length);
    this.write(this.line);
    this.line = '';
  }

  /** End of the text, on one line of at most 1,000 characters. */
  get tail(): string {
    const text = oneLine(stripVTControlCharacters(this.kept), 2 * TAIL_LENGTH);
    return text.length <= TAIL_LENGTH ? text : `…${lastCharacters(text, TAIL_LENGTH - 1)}`;
  }

  private pass(length: number): void {
    const text = this.pending.slice(0, length);
    this.pending = this.pending.slice(length);
    this.kept = lastCharacters(this.kept + text, 2 * TAIL_LENGTH);
    const [first = '', ...rest] = text.split('\n');
    this.line = firstCharacters(this.line + first, LINE_LENGTH);
    for (const next of rest) {
      this.write(this.line);
      this.line = firstCharacters(next, LINE_LENGTH);
    }
  }

  private write(line: string): void {
    const text = oneLine(stripVTControlCharacters(line), LINE_LENGTH);
    if (text === '') return;
    this.lines += 1;
    if (this.lines <= LINES_MAXIMUM) this.log.info(text, { program: this.program });
    else if (this.lines === LINES_MAXIMUM + 1) {
      this.log.warn(`The program wrote more than ${LINES_MAXIMUM} lines to stderr; the rest is left out`, {
        program: this.program,
      });
    }
  }
}
