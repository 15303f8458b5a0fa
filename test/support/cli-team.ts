import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, jsonLines } from './cli';
import type { TemporaryFolder } from './temporary-folder';

/** Line of the ledger that the agents of a {@link CliTeam} write outside Temporal. */
export interface LedgerLine {
  readonly what: 'began' | 'ended' | 'aborted';
  readonly step: string;
  readonly key: string;
  readonly attempt: number;
  readonly pid: number;
}

/** Time limits of a team. The defaults suit tests that kill a worker, but a busy machine can exceed them. */
export interface TeamLimits {
  /** Default 1 s. */
  readonly heartbeatTimeout?: string;
  /** Lease of the leader. Default: the team holds no election. */
  readonly lease?: string;
}

/**
 * Configuration file for worker processes, with these agents:
 * - `echo` returns its input.
 * - `gate` waits for a file with the name of its step.
 * - `stubborn` does the same, but ignores its signal.
 * - `broken` always fails, without retries.
 */
export class CliTeam {
  readonly config: string;
  private readonly ledger: string;

  constructor(
    private readonly folder: TemporaryFolder,
    limits: TeamLimits = {},
  ) {
    this.ledger = join(folder.path, 'ledger.jsonl');
    this.config = folder.write('cadre.config.js', source(folder.path, this.ledger, limits));
    appendFileSync(this.ledger, '');
  }

  /** Lets the agent `gate` finish the step `step`. */
  open(step: string): void {
    this.folder.write(`gate-${step}`, '');
  }

  /** Writes a plan to `NAME.json`. Returns its path. */
  plan(name: string, ...steps: readonly unknown[]): string {
    return this.folder.write(`${name}.json`, JSON.stringify({ steps }));
  }

  lines(): LedgerLine[] {
    return jsonLines<LedgerLine>(readFileSync(this.ledger, 'utf8'));
  }

  has(what: LedgerLine['what'], step: string): boolean {
    return this.lines().some((line) => line.what === what && line.step === step);
  }
}

function source(folder: string, ledger: string, { heartbeatTimeout = '1s', lease }: TeamLimits): string {
  return `
const { appendFileSync, existsSync } = require('node:fs');
const { join } = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { ApplicationFailure } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'common'))});
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const write = (what, { step, idempotencyKey, attempt }) =>
  appendFileSync(${JSON.stringify(ledger)}, JSON.stringify({ what, step, key: idempotencyKey, attempt, pid: process.pid }) + '\\n');
const opened = (step) => existsSync(join(${JSON.stringify(folder)}, 'gate-' + step));
const make = (name, act, policy = {}) =>
  defineAgent({
    name,
    description: 'the agent ' + name,
    input: anything,
    output: anything,
    policy: { heartbeatTimeout: '${heartbeatTimeout}', retry: { initialInterval: '100ms', maximumAttempts: 5 }, ...policy },
    async act(input, context) {
      write('began', context);
      const output = await act(input, context);
      write('ended', context);
      return output;
    },
  });
const gate = async (_input, context, deaf = false) => {
  while (!opened(context.step)) {
    if (context.signal.aborted && !deaf) {
      write('aborted', context);
      throw context.signal.reason;
    }
    await pause(20);
  }
  return context.step;
};
module.exports = defineTeam({
  lease: ${JSON.stringify(lease)},
  agents: [
    make('echo', (input) => input),
    make('gate', gate),
    make('gate-once', gate, { retry: { maximumAttempts: 1 } }),
    make('stubborn', (input, context) => gate(input, context, true)),
    make('broken', () => { throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown'); }),
  ],
});
`;
}
