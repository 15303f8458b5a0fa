import { type Interface, createInterface } from 'node:readline';
import { PassThrough, pipeline } from 'node:stream';
import type { Output } from '../../../cli-kit/output';
import { inputInvalid } from '../../../core/errors/failures';
import { toUtf8 } from '../../../util/files/decode-text';

/** Reads the lines that a person types, or that a program pipes in. */
export class Keyboard {
  /** Runs at Ctrl-C in a terminal. Default: ends the input. */
  onInterrupt: (() => void) | undefined;
  private readonly input: Interface;
  private readonly lines: AsyncIterator<string, undefined>;
  private isClosed = false;
  /** The line that an unfinished read waits for. */
  private next: Promise<IteratorResult<string, undefined>> | undefined;

  constructor(
    private readonly output: Output,
    signal: AbortSignal,
  ) {
    const terminal = output.json ? process.stderr : process.stdout;
    this.input = createInterface({
      input: process.stdin.isTTY
        ? process.stdin
        : pipeline(process.stdin, toUtf8, new PassThrough(), () => undefined),
      ...(process.stdin.isTTY ? { output: terminal } : {}),
      crlfDelay: Infinity,
      signal,
    });
    this.lines = this.input[Symbol.asyncIterator]();
    this.input.on('SIGINT', () => (this.onInterrupt ?? (() => this.close()))());
    this.input.on('close', () => {
      this.isClosed = true;
      // An open pipe would keep the process alive.
      if (!process.stdin.isTTY) process.stdin.destroy();
    });
  }

  /** Returns the next line that is not empty, or undefined at the end of the input and when `until` resolves. */
  async read(prompt: string, until?: Promise<unknown>): Promise<string | undefined> {
    for (;;) {
      if (process.stdin.isTTY && !this.isClosed) {
        this.input.setPrompt(prompt);
        this.input.prompt(true);
      }
      this.next ??= this.lines.next();
      const next = await (until ? Promise.race([this.next, until.then(() => undefined)]) : this.next);
      if (next !== undefined) this.next = undefined;
      const line = next?.value?.trim();
      if (line === '') continue;
      if (!process.stdin.isTTY && line !== undefined && /\uFFFD|\0/.test(line))
        throw inputInvalid('standard input', 'a text in UTF-8 (save it in that encoding)', line);
      if (line === undefined && process.stdin.isTTY) this.output.line();
      if (line !== undefined && !process.stdin.isTTY) this.output.line(`${prompt}${line}`);
      return line;
    }
  }

  close(): void {
    this.input.close();
  }
}
