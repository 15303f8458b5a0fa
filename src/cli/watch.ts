import type { CadreClient } from '../assembly/cadre-client';
import type { CommonFlags } from '../cli-kit/options/connection-options';
import { EXIT } from '../cli-kit/exit';
import { onInterrupt } from '../cli-kit/interrupt';
import type { Output } from '../cli-kit/output';
import { openSession } from '../cli-kit/session';
import { pause } from '../util/waiting';

/** Time in ms before the next attempt if a server or a worker does not answer. */
const RETRY_INTERVAL = 1000;

/** Values that a command watches, and functions that report changes. */
export interface Watched<Value> {
  readonly changes: (client: CadreClient, signal: AbortSignal) => AsyncIterable<Value>;
  readonly onChange: (value: Value) => void;
  /** Returns the text for a server or a worker that does not answer. */
  readonly noAnswerText: (error: unknown) => string;
}

/** Reports each change until Ctrl-C. Continues if the server does not answer for a while. */
export async function watchUntilInterrupted<Value>(
  flags: CommonFlags,
  output: Output,
  { changes, onChange, noAnswerText }: Watched<Value>,
): Promise<number> {
  const session = await openSession(flags);
  const interrupt = onInterrupt(() => undefined);
  const { signal } = interrupt;
  try {
    for (;;) {
      try {
        for await (const value of changes(session.client, signal)) onChange(value);
      } catch (error) {
        if (!signal.aborted) output.line(`${instant(Date.now())}  ${noAnswerText(error)}; trying again`);
      }
      if (signal.aborted) return EXIT.done;
      await pause(RETRY_INTERVAL, signal);
    }
  } finally {
    interrupt.release();
    await session.close();
  }
}

/** Formats a time in ms since 1970 as a time of day with milliseconds. */
export function instant(time: number): string {
  return new Date(time).toISOString().slice(11, 23);
}
