/** Reads from a task's state how a call and the calls below it have ended. */
import { PERSON } from '../naming/names';
import { omitUndefined } from '../values/omit-undefined';
import type { Step } from '../task/plan';
import { type TaskState, actorOf, stepState } from '../event-log/state';
import { callersOf, callsOf, wasUnfinished } from './call-tree';
import {
  type CallCount,
  type StepReport,
  type StepReports,
  addCounts,
  hasUnfinishedCalls,
  limitCounts,
} from './work-report';
import { wasIdle } from './call-effects';

const REPORTS_MAXIMUM = 5;

/** Returns the reports of a completed step and of the calls on which its output rests. Undefined if all ended cleanly. */
export function collectReports(state: TaskState, step: Step): StepReports | undefined {
  const all = listReports(state, step, undefined);
  if (all.length === 0) return undefined;
  if (all.length <= REPORTS_MAXIMUM) return { listed: all };
  return { listed: all.slice(0, REPORTS_MAXIMUM), more: all.length - REPORTS_MAXIMUM };
}

function listReports(state: TaskState, step: Step, caller: string | undefined): StepReport[] {
  const now = stepState(state, step.id);
  if (now.kind !== 'completed') return [];
  const agent = actorOf(state, step);
  if (now.skipped !== undefined) return [{ agent, ...omitUndefined({ caller }), skipped: true, calls: [] }];
  const calls = callsOf(state, step.id).filter(({ id, call }) => !call?.spare && !wasUnfinished(state, id));
  const below = calls.flatMap((call) => listReports(state, call, agent));
  const counts = countCallsOfCode(state, calls);
  const replaced = step.agent === agent ? undefined : step.agent;
  const isClean = now.report === undefined && replaced === undefined && !counts.some(hasUnfinishedCalls);
  const idle = (caller === undefined && wasIdle(state, step)) || undefined;
  if (isClean && !idle) return below;
  const all = limitCounts(addCounts(now.report?.calls ?? [], counts));
  return [{ ...now.report, agent, ...omitUndefined({ caller, replaced, idle }), calls: all }, ...below];
}

/** Counts the calls that code has made. A model's calls are in the report of its step. */
function countCallsOfCode(state: TaskState, calls: readonly Step[]): CallCount[] {
  const ofCode = calls.filter(
    ({ call, wait, agent }) => call?.place === undefined && wait === undefined && agent !== PERSON,
  );
  const counts = ofCode.map(({ id, agent: name = 'vote' }) =>
    stepState(state, id).kind === 'completed' ? { name, done: 1 } : { name, failed: 1 },
  );
  return addCounts([], counts);
}

/** Returns true if a model gets the output of `step`, directly or through handoffs, and therefore also its report. */
export function isReadByModel(state: TaskState, step: Step): boolean {
  const called = [step, ...callersOf(state, step.id)].find(({ conversation }) => conversation === undefined);
  return called?.call?.place !== undefined;
}
