/** Implements `cadre state --fleet`, which shows the whole cadre at one time. */
import type { AgentAt, BreakerAt, FleetCut, TaskAt } from '../../client/deployment/fleet';
import { BREAKER_WORDS, formatWhy } from '../../core/breaker/details';
import { inputInvalid } from '../../core/errors/failures';
import type { SignalCount } from '../../core/event-log/fleet';
import { oneLine } from '../../core/text/one-line';
import { formatStatus } from '../../core/task/details';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import { EXIT } from '../../cli-kit/exit';
import { type Output, count, stamp } from '../../cli-kit/output';
import { openSession } from '../../cli-kit/session';
import { parseWhen } from '../../core/time/when';
import { progressOf } from '../../core/task/progress';

export interface FleetFlags extends CommonFlags {
  /** Time in a format of `parseWhen`, or `last` for now. Default: now. */
  readonly at?: string;
}

const CELL_MAXIMUM_LENGTH = 60;
/** Number of workflow pairs shown. `--json` has all of them. */
const PAIRS_SHOWN = 10;

/**
 * Shows the state of the cadre at `--at`. Throws InputInvalid for an invalid or future time, and
 * ServerUnreachable.
 */
export async function fleetState({ at = 'last', ...flags }: FleetFlags, output: Output): Promise<number> {
  const time = timeOf(at);
  await using session = await openSession(flags);
  const cut = await session.client.fleetAt(time);
  output.value(cut);
  if (!output.json) write(cut, output);
  return EXIT.done;
}

/** A number is the number of an event in one log, so it does not name a time for the whole cadre. */
function timeOf(at: string): number | undefined {
  if (at === 'last') return undefined;
  if (/^\d{1,9}$/.test(at))
    throw inputInvalid('--at', 'with --fleet a time, since each log has its own numbers', at);
  return parseWhen('--at', at, Date.now());
}

function write(cut: FleetCut, output: Output): void {
  const { cadre, time, election, agents, breakers, tasks } = cut;
  output.line(`${output.paint('bold', cadre)} at ${new Date(time).toISOString().replace('Z', ' UTC')}`);
  output.line(`  leader    ${formatLeader(election)}`);
  output.line(
    `  open      ${tasks.length === 0 ? 'nothing' : count(tasks.length, 'task or saga', 'tasks and sagas')}`,
  );
  if (tasks.length > 0)
    output.table([['TASK', 'STATE', 'STEPS', 'LAST EVENT', 'GOAL'], ...tasks.map(taskRow)]);
  if (agents.length > 0) {
    output.table([['REPLICA', 'TASKS', 'DECISIONS', 'KNOWS', 'VERSION VECTOR'], ...agents.map(agentRow)]);
  }
  if (breakers.length > 0) {
    output.table([
      ['BREAKER', 'STATE', 'SINCE (UTC)', 'WHY'],
      ...breakers.map((breaker) => breakerRow(breaker, time)),
    ]);
  }
  output.line();
  writeSignals(cut, output);
  writeReach(cut, output);
}

function formatLeader(election: FleetCut['election']): string {
  if (election === undefined) return 'none: there was no election';
  const { leader, term } = election;
  return leader === undefined
    ? `none: term ${term} was vacant`
    : `${leader.identity} in term ${term}, since ${stamp(leader.since)}`;
}

function taskRow({ id, number, time, state }: TaskAt): string[] {
  const { done, total: steps } = progressOf(state);
  return [
    id,
    formatStatus(state),
    steps === 0 ? '–' : `${done} of ${steps}`,
    `${number}, ${stamp(time)}`,
    oneLine(state.goal, CELL_MAXIMUM_LENGTH),
  ];
}

function agentRow({ report, busy }: AgentAt): string[] {
  const { member, remembered, decided, entries, versionVector } = report;
  const vector = Object.entries(versionVector).map(([writer, counter]) => `${writer} ${counter}`);
  const known = vector.length === 0 ? 'empty' : oneLine(vector.join(', '), 2 * CELL_MAXIMUM_LENGTH);
  return [
    member,
    String(remembered),
    String(decided),
    count(entries, 'entry', 'entries'),
    `${known}${busy ? '; had unprocessed messages' : ''}`,
  ];
}

function breakerRow({ key, state }: BreakerAt, time: number): string[] {
  const { phase } = state;
  const since = phase.since === 0 ? undefined : phase.since;
  return [key, BREAKER_WORDS[phase.kind], stamp(since), oneLine(formatWhy(state, time), CELL_MAXIMUM_LENGTH)];
}

function writeSignals({ notCausal, inFlight, unknown }: FleetCut, output: Output): void {
  if (notCausal.length === 0) {
    output.confirm('causal: no signal was received before it was sent');
  } else {
    const pairs = count(notCausal.length, 'pair', 'pairs');
    output.warn(`not causal between ${pairs} of workflows: the receiver is ahead of the sender`);
    writePairs(notCausal, output, 'received before they were sent');
  }
  const signals = inFlight.reduce((sum, pair) => sum + pair.signals, 0);
  if (signals > 0) {
    output.line(`  in flight: ${count(signals, 'signal')}, sent but not received yet`);
    writePairs(inFlight, output, 'in flight');
  }
  if (unknown.length > 0) {
    output.line(`  unknown for ${count(unknown.length, 'pair')} of workflows, because earlier runs are gone`);
  }
}

function writePairs(pairs: readonly SignalCount[], output: Output, what: string): void {
  for (const { from, to, signals } of pairs.slice(0, PAIRS_SHOWN)) {
    output.line(`    ${from} → ${to}: ${count(signals, 'signal')} ${what}`);
  }
  if (pairs.length > PAIRS_SHOWN)
    output.line(`    and ${pairs.length - PAIRS_SHOWN} more pairs (--json has all)`);
}

function writeReach({ reach, unread }: FleetCut, output: Output): void {
  const { from, complete, shortened } = reach;
  const back = from === undefined ? 'for an unknown time' : `since ${stamp(from)} UTC`;
  output.line(
    complete
      ? `  ended workflows are kept ${back}; workflows that started in the last second may be missing`
      : `${output.paint('yellow', '!')} workflows that ended before ${stamp(from)} UTC are gone, so some that were open at this time are missing`,
  );
  if (shortened.length > 0) {
    output.line(`  earlier runs are gone for ${oneLine(shortened.join(', '), 2 * CELL_MAXIMUM_LENGTH)}`);
  }
  for (const { workflow, why } of unread)
    output.line(`${output.paint('red', '?')} ${workflow}: ${oneLine(why, 120)}`);
}
