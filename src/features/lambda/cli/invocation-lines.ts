/** Writes a line for each invocation of a function, with the total that AWS would bill. */
import type { LambdaInvocation } from '../../../testing';
import { type Output, duration, stamp } from '../../../cli-kit/output';
import { omitUndefined } from '../../../core/values/omit-undefined';

/** Width of each column except the last. */
const WIDTHS = [8, 5, 8, 10, 8] as const;

export class InvocationLines {
  private total = 0;
  private count = 0;
  /** Resolves when the last line is written. Lines appear in the order in which invocations end. */
  private last: Promise<void> = Promise.resolve();

  constructor(private readonly output: Output) {}

  /** Writes a line for `invocation`. `reason` returns why Temporal invoked the function, if this is known. */
  add(invocation: LambdaInvocation, reason: () => Promise<string | undefined>): void {
    const found = reason().catch(() => undefined);
    this.last = this.last.then(async () => this.write(invocation, await found));
  }

  /** Resolves when all lines are written. */
  written(): Promise<void> {
    return this.last;
  }

  private write(invocation: LambdaInvocation, reason: string | undefined): void {
    const { id, version, start, began, ended = began, outcome, error, gbSeconds = 0 } = invocation;
    if (this.count === 0) this.row(['INVOKED', 'START', 'RAN', 'GB-SECONDS', 'SUM', 'FOR']);
    this.count += 1;
    this.total += gbSeconds;
    const failed = outcome === 'succeeded' ? '' : `; ${outcome}: ${error}`;
    this.row([
      stamp(began).slice(11),
      start,
      duration(ended - began),
      gbSeconds.toFixed(2),
      this.total.toFixed(2),
      `${reason ?? 'unknown'}${failed}`,
    ]);
    this.output.value({
      invocation: id,
      version,
      ...omitUndefined({ reason }),
      start,
      began,
      ended,
      outcome,
      ...omitUndefined({ error }),
      gbSeconds,
      sum: this.total,
    });
  }

  private row(cells: readonly string[]): void {
    this.output.line(`  ${cells.map((cell, column) => cell.padEnd(WIDTHS[column] ?? 0)).join('  ')}`);
  }
}
