/** Records the attempts of steps in a file per machine. The file survives a kill, and needs no network. */
import { randomUUID } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import type { Envelope } from '../../src/core/attempt/envelope';
import type { ActRequest } from '../../src/core/task/activity-payloads';

export interface Attempt {
  readonly machine: string;
  readonly task: string;
  readonly step: string;
  /** Number of the attempt, from 1. */
  readonly number: number;
  /** Time at which the activity was first scheduled. */
  readonly scheduled: number;
  readonly start: number;
  /** Absent if the worker was killed. */
  readonly end?: number;
  /** Type of the failure that the attempt threw. */
  readonly thrown?: string;
}

/** Returns an interceptor that writes each attempt to `file` when it starts, and again when it ends. */
export function recordAttempts(machine: string, file: string): ActivityInterceptorsFactory {
  return ({ info }) => ({
    inbound: {
      async execute(input, next) {
        const [envelope, request] = input.args as [Envelope?, ActRequest?];
        if (envelope?.kind !== 'act') return next(input);
        const id = randomUUID();
        const attempt: Attempt = {
          machine,
          task: info.workflowExecution?.workflowId ?? '',
          step: envelope.step,
          number: (request?.handedBack?.attemptsUsed ?? 0) + info.attempt,
          scheduled: info.scheduledTimestampMs,
          start: Date.now(),
        };
        const write = (more: Partial<Attempt>): void =>
          appendFileSync(file, `${JSON.stringify([id, { ...attempt, ...more }])}\n`);
        write({});
        try {
          const result = await next(input);
          write({ end: Date.now() });
          return result;
        } catch (error) {
          const { name, type = name } = error as Error & { type?: string };
          write({ end: Date.now(), thrown: type });
          throw error;
        }
      },
    },
  });
}

/** Returns the attempts in `file`, each as it was last written. */
export function readAttempts(file: string): Attempt[] {
  const lines = readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
  return [...new Map(lines.map((line) => JSON.parse(line) as [string, Attempt])).values()];
}
