/** Finds the signs of missing work in the calls of a conversation. They are in its transcript, so all attempts agree. */
import { listReplacedDoubts } from '../../activities/attempt/replaced-doubts';
import {
  type CallOutcome,
  countAs,
  hasFailedWithEffect,
  hasWorked,
  wasStopped,
} from '../../core/delegation/call-outcome';
import {
  type Doubt,
  WARNINGS_MAXIMUM,
  limitByKind,
  limitDoubts,
  toWarning,
} from '../../core/delegation/doubts';
import { hasUnfinishedCalls } from '../../core/delegation/work-report';
import { listEndings } from '../../core/task/warnings';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/ended-call';
import type { Delegates } from '../delegation/delegates';
import type { LoggedCall } from '../loop/call-log';
import type { CheckedWork } from '../loop/conversation-options';
import type { Conversing } from '../loop/transcript';
import { isCheckedWrite } from '../tools/call-rights';
import { wasCompleted } from './was-completed';

export interface WarningSource extends Pick<Conversing<unknown>, 'attempt' | 'transcript' | 'tools'> {
  /** The names of all tools and delegates of the agent. */
  readonly names: readonly string[];
  readonly delegates: Delegates;
  /** True if any call of a tool or a delegate may write. Only the counts by tool need it. */
  readonly mayWrite: (name: string) => boolean;
}

export function findWarnings(source: WarningSource): Doubt[] {
  const { transcript, tools } = source;
  // The model sees and corrects its failed edits and commands, and runs the same command many times.
  const calls = tools.log.calls.filter(
    ({ name, isRead }) => !isRead && (name === undefined || !tools.workspace?.has(name)),
  );
  return limitDoubts([
    ...(transcript.state.hasDroppedCall ? [{ kind: 'droppedCall' as const }] : []),
    ...findSilence(source),
    ...findFailed(source, calls),
    ...findUnlogged(source),
    ...findIdle(source, calls),
    ...findUncertain(calls),
    ...findUngatedRepeats(source, calls),
    ...findReplaced(source, calls),
  ]);
}

/** Returns the warnings that `check` gets: those that the step would have with this answer, and those of its calls. */
export function describeWarningsSoFar(source: WarningSource): Pick<CheckedWork, 'warnings'> {
  const { attempt, transcript, tools } = source;
  const endings = listEndings(omitUndefined({ cutOff: transcript.state.cutOff }));
  const own = [...endings, ...findWarnings(source), ...(attempt.replacement?.doubts ?? [])];
  const ofStep = own.map((doubt) => toWarning(tools.context.step, tools.agent, doubt));
  const ofCalls = tools.log.calls.flatMap(({ warnings = [] }) => warnings);
  const warnings = limitByKind([...ofStep, ...ofCalls], WARNINGS_MAXIMUM);
  return warnings.length === 0 ? {} : { warnings };
}

function findSilence({ transcript, mayWrite }: WarningSource): Doubt[] {
  const { isSilent, calls = [] } = transcript.state;
  // Only a provider can run a tool that the agent has not declared.
  const hasWritten = calls.some(
    ({ name, done }) => done !== undefined && (name === undefined || mayWrite(name)),
  );
  return isSilent && hasWritten ? [{ kind: 'silent' }] : [];
}

function findFailed(source: WarningSource, calls: readonly LoggedCall[]): Doubt[] {
  const done = calls.filter(isDone);
  const failed = calls.filter((call) => !isDone(call));
  const isHandoff = ({ name = '' }: EndedCall): boolean => source.delegates.get(name)?.isHandoff === true;
  // A conversation is handed off only once.
  const open = failed.filter((call) =>
    isHandoff(call) ? !done.some(isHandoff) : !wasCompleted(call, failed, done),
  );
  return open.map((call) => describeFailure(source, call));
}

function describeFailure(
  { attempt, delegates }: WarningSource,
  { name, outcome, rights }: LoggedCall,
): Doubt {
  const isRefused = countAs(outcome) === 'refused';
  const delegate = delegates.get(name ?? '');
  const { handoffLimit: limit } = attempt;
  const circle = limit !== undefined && 'agents' in limit ? limit.agents : undefined;
  if (isRefused && delegate?.isHandoff && circle?.includes(delegate.agent.name))
    return { kind: 'handoffCircle', name: delegate.agent.name };
  if (isRefused)
    return {
      kind: 'refusedCall',
      ...omitUndefined({ name }),
      ...(wasStopped(outcome) && { isStopped: true }),
    };
  return { kind: 'failedCall', ...omitUndefined({ name, mayBeRead: rights.mayBeRead }) };
}

/** Finds the failed calls that are counted but not logged, such as those of a read that has since become a write. */
function findUnlogged({ transcript, tools, delegates, mayWrite }: WarningSource): Doubt[] {
  const logged = new Set(tools.log.calls.filter((call) => !isDone(call)).map(({ name }) => name));
  // The unlogged calls of a tool with an `effect` function are its reads.
  const isWrite = (name: string): boolean => mayWrite(name) && !tools.findRights(name).decideCall;
  const matters = (name: string | undefined): boolean =>
    name === undefined || delegates.has(name) || (isWrite(name) && !tools.workspace?.has(name));
  const counts = (transcript.state.calls ?? []).filter(hasUnfinishedCalls);
  const unlogged = counts.filter(({ name }) => matters(name) && !logged.has(name));
  return unlogged.map(({ name }) => ({ kind: 'failedCall', ...omitUndefined({ name }) }));
}

/** Finds the required delegates of which too few calls have begun a write. */
function findIdle({ tools }: WarningSource, calls: readonly LoggedCall[]): Doubt[] {
  return [...(tools.counter?.rules ?? [])].flatMap(([name, { min }]): Doubt[] => {
    const done = calls.filter((one) => one.name === name && isDone(one) && one.rights.writes !== 'nothing');
    const working = done.filter(({ outcome }) => hasWorked(outcome));
    return working.length < Math.min(done.length, min) ? [{ kind: 'missingWork', name }] : [];
  });
}

function findUncertain(calls: readonly LoggedCall[]): Doubt[] {
  const done = calls.filter(isDone);
  return calls.flatMap((call): Doubt[] => {
    const { name, outcome, rights } = call;
    if (name === undefined || !hasFailedWithEffect(outcome) || !isCheckedWrite(rights)) return [];
    if (wasCompletedWithKey(call, done)) return [];
    return [{ kind: 'uncertainWrite', name, ...omitUndefined({ mayBeRead: rights.mayBeRead }) }];
  });
}

/** Returns true if a lost reply is settled: the service got the call's key again, and completed the equal call. */
function wasCompletedWithKey(
  { name, input, answer, outcome }: EndedCall,
  done: readonly EndedCall[],
): boolean {
  if (outcome.kind !== 'unanswered' || !outcome.hasReadKey) return false;
  return done.some((one) => one.name === name && one.input === input && one.answer > answer);
}

/** Finds the equal writes that have run twice, because no gate has judged them. */
function findUngatedRepeats({ tools }: WarningSource, calls: readonly LoggedCall[]): Doubt[] {
  const counts = new Map<string, { readonly name: string; readonly times: number }>();
  for (const { name, input, outcome, rights, isUngated } of calls) {
    if (name === undefined || !isUngated || !hasWorked(outcome) || !isCheckedWrite(rights)) continue;
    const key = `${name} ${input}`;
    counts.set(key, { name, times: (counts.get(key)?.times ?? 0) + 1 });
  }
  const countAllowed = (name: string): number => Math.max(1, tools.counter?.rules.get(name)?.min ?? 0);
  const repeated = [...counts.values()].filter(({ name, times }) => times > countAllowed(name));
  return repeated.map((one) => ({ kind: 'repeatedWrite', ...one }));
}

function findReplaced({ attempt, tools, names }: WarningSource, calls: readonly EndedCall[]): Doubt[] {
  // Other code has called `act` in its own step.
  if (attempt.step?.agent !== tools.agent) return [];
  return listReplacedDoubts(attempt, {
    names,
    reused: calls.flatMap(({ name, outcome }) => (hasReplacedResult(outcome) ? (name ?? []) : [])),
    countRequired: (name) => tools.counter?.rules.get(name)?.min ?? 0,
    countOwn: (name) => calls.filter((one) => one.name === name && isDone(one)).length,
  });
}

function hasReplacedResult(outcome: CallOutcome): boolean {
  const returned = outcome.kind === 'failed' ? outcome.returned : outcome;
  return returned?.kind === 'reused' && returned.from === 'replacedAgent';
}

function isDone({ outcome }: EndedCall): boolean {
  return countAs(outcome) === 'done';
}
