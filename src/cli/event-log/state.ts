import type { Command } from 'commander';
import { readLeader } from '../../client/election/leader';
import type { Decision } from '../../core/event-log/decision';
import { inputInvalid } from '../../core/errors/failures';
import type { TaskMoment } from '../../core/event-log/point';
import { oneLine } from '../../core/text/one-line';
import type { Compensation } from '../../core/saga/compensation-stack';
import type { Stored } from '../../core/values/stored';
import { formatStatus } from '../../core/task/details';
import { type TaskState, stepState } from '../../core/event-log/state';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { type OpenLog, openLog, writeProblems } from './log-source';
import { type Loaded, artifactsOf, loaded, formatLoaded } from './log-format';
import { type Output, count, stamp, table } from '../../cli-kit/output';
import { parsePoint } from './point';
import { fleetState } from './fleet';
import { formatState } from '../commands/show';
import { omitUndefined } from '../../core/values/omit-undefined';
import { formatTeam } from '../task/team-lines';
import { describeTeam } from '../../format/team';
import { progressOf } from '../../core/task/progress';
import { displayAgent, displayStep } from '../../core/naming/display-names';
import { formatUndoTiming } from '../../core/task/step-notes';
import { writeBoard } from '../../cli-kit/task/write-board';

const CELL_MAXIMUM_LENGTH = 120;

interface StateFlags extends CommonFlags {
  readonly at: string;
  readonly fleet?: boolean;
}

export function stateCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('state')
      .argument('[id]', 'id of the task or saga, or a file of `cadre export`')
      .option('--at <point>', 'number of an event, a time, or `last`', 'last')
      .option('--fleet', 'show the whole cadre instead of a task: leader, agents, breakers, tasks and sagas'),
  ).action((id: string | undefined, flags: StateFlags) =>
    execute(flags, (output) => {
      if (flags.fleet && id === undefined) return fleetState(flags, output);
      if (flags.fleet || id === undefined)
        throw inputInvalid('the argument', 'the id of a task, or only --fleet for the whole cadre', id);
      return showState(id, flags, output);
    }),
  );
}

/** State of a task at a point of its log, with the values that the state refers to. */
interface Shown {
  readonly id: string;
  readonly moment: TaskMoment;
  /** Outputs by step id. */
  readonly outputs: ReadonlyMap<string, Loaded>;
  /** Decisions by step id, `plan` or `result`. */
  readonly decisions: ReadonlyMap<string, Loaded>;
  /** Identity of the leader in the state's term. Undefined if it is unknown. */
  readonly leader: string | undefined;
}

async function showState(id: string, flags: StateFlags, output: Output): Promise<number> {
  const point = parsePoint('--at', flags.at, Date.now());
  const opened = await openLog(id, flags);
  try {
    const moment = await opened.log.stateAt(point);
    const { state } = moment;
    const shown: Shown = {
      id: opened.log.id,
      moment,
      outputs: await loadAll(opened, outputsOf(state)),
      decisions: await loadAll(opened, decisionsOf(state)),
      leader: state.term === 0 ? undefined : await leaderOf(opened, state.term),
    };
    output.value(toJson(shown));
    if (!output.json) writeState(shown, output);
    if (typeof point === 'object' && 'number' in point && point.number > moment.number) {
      output.line();
      output.line(`  the log ends with event ${moment.number}`);
    }
    writeProblems(opened.problems(), output);
    return EXIT.done;
  } finally {
    await opened.close();
  }
}

async function loadAll(
  opened: OpenLog,
  stored: ReadonlyMap<string, Stored>,
): Promise<ReadonlyMap<string, Loaded>> {
  const artifacts = artifactsOf(opened);
  const values = new Map<string, Loaded>();
  for (const [name, one] of stored) values.set(name, await loaded(artifacts, one));
  return values;
}

function outputsOf({ steps }: TaskState): Map<string, Stored> {
  const outputs = new Map<string, Stored>();
  for (const [id, step] of Object.entries(steps)) {
    if (step.kind === 'completed') outputs.set(id, step.output);
  }
  return outputs;
}

function decisionsOf({ planDecisions, steps, aggregated }: TaskState): Map<string, Stored> {
  const decisions = new Map<string, Stored>();
  if (planDecisions !== undefined) decisions.set('plan', planDecisions);
  for (const [id, step] of Object.entries(steps)) {
    const made = step.kind === 'completed' || step.kind === 'scheduled' ? step.decisions : undefined;
    if (made !== undefined) decisions.set(id, made);
  }
  if (aggregated?.decisions !== undefined) decisions.set('result', aggregated.decisions);
  return decisions;
}

/** Returns the leader in `term`, if the election still has that term. */
async function leaderOf({ log, session }: OpenLog, term: number): Promise<string | undefined> {
  if (session === undefined) return undefined;
  const { temporal } = session.client;
  try {
    // The name of a task queue is the name of its cadre.
    const { taskQueue } = await temporal.workflow.getHandle(log.id).describe();
    const { term: present, leader, past } = await readLeader(temporal, taskQueue);
    return term === present ? leader?.identity : past.find((one) => one.term === term)?.leader;
  } catch {
    return undefined;
  }
}

function toJson({ id, moment, outputs, decisions, leader }: Shown): Record<string, unknown> {
  const missing = [...outputs, ...decisions].flatMap(([of, one]) =>
    one.kind === 'missing' ? [{ of, artifact: one.artifact, bytes: one.bytes }] : [],
  );
  const values = (all: ReadonlyMap<string, Loaded>): Record<string, unknown> =>
    Object.fromEntries([...all].flatMap(([of, one]) => (one.kind === 'value' ? [[of, one.value]] : [])));
  return {
    id,
    ...moment,
    ...omitUndefined({ leader }),
    outputs: values(outputs),
    decisions: values(decisions),
    missing,
  };
}

function writeSteps(state: TaskState, output: Output): void {
  const stateOf = (step: string): string => formatState(stepState(state, step));
  output.line();
  for (const line of formatTeam({ state, rows: describeTeam(state) }, stateOf, output))
    output.line(`  ${line}`);
}

function writeState({ id, moment, outputs, decisions, leader }: Shown, output: Output): void {
  const { number, time, state } = moment;
  if (number === 0) {
    output.line(`${output.paint('bold', id)}  had not started`);
    return;
  }
  output.line(`${output.paint('bold', id)}  ${formatStatus(state)}`);
  for (const line of table(factsOf(state, { number, time, leader }))) output.line(`  ${line}`);
  const { plan } = state;
  if (plan === undefined) output.line('  no plan yet');
  else writeSteps(state, output);
  const outputRows = [...outputs].map(([step, value]) => [
    displayStep(step),
    formatLoaded(value, CELL_MAXIMUM_LENGTH),
  ]);
  if (outputRows.length > 0) output.table([['STEP', 'OUTPUT'], ...outputRows]);
  const decided = [...decisions].flatMap(([of, value]) => decisionRows(of, value));
  if (decided.length > 0) output.table([['DECIDED', 'WHAT', 'WHY'], ...decided]);
  writeUndone(state, output);
  writeBoard(moment.notes, output, Infinity);
}

function factsOf(
  state: TaskState,
  { number, time, leader }: { number: number; time: number | undefined; leader: string | undefined },
): string[][] {
  const { goal, plan, plannedBy, term, options, locked, deadline } = state;
  return [
    ['after', `event ${number}, ${stamp(time)} UTC`],
    ['goal', oneLine(goal, CELL_MAXIMUM_LENGTH)],
    ...(plan === undefined
      ? []
      : [
          [
            'plan',
            `${count(progressOf(state).total, 'step')}${plannedBy === undefined ? '' : `, by ${plannedBy}`}`,
          ],
        ]),
    ...(term === 0 ? [] : [['term', `${term}${leader === undefined ? '' : `, led by ${leader}`}`]]),
    ...(options?.lock === undefined ? [] : [['lock', `${options.lock}${locked ? ', held' : ''}`]]),
    ...(deadline === undefined ? [] : [['time limit', `until ${stamp(deadline)} UTC`]]),
  ];
}

function decisionRows(of: string, value: Loaded): string[][] {
  if (value.kind === 'missing') return [[of, '–', formatLoaded(value, CELL_MAXIMUM_LENGTH)]];
  return (value.value as readonly Decision[]).map(({ type, rationale }) => [
    of,
    type,
    oneLine(rationale, CELL_MAXIMUM_LENGTH),
  ]);
}

function writeUndone(state: TaskState, output: Output): void {
  const { compensations } = state;
  if (compensations === undefined) return;
  const rows = compensations.map((one) => [
    displayStep(one.step),
    displayAgent(one.agent),
    one.outcome,
    `${formatUndone(one)}${formatUndoTiming(state, one)}`,
  ]);
  output.table([['UNDONE', 'AGENT', 'OUTCOME', 'STATE'], ...rows]);
}

function formatUndone(one: Compensation): string {
  if (one.kind === 'failed') return `failed: ${oneLine(one.failure.message, 60)}`;
  return one.kind === 'skipped' ? `skipped: ${oneLine(one.note, 60)}` : one.kind;
}
