/** Finds the signs of missing work in the calls of a conversation. They are in its transcript, so all attempts agree. */
import { listReplacedDoubts } from '../../activities/attempt/replaced-doubts';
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
import type { EndedCall } from '../../storage/transcript/entries';
import type { Delegates } from '../delegation/delegates';
import type { CheckedWork } from '../loop/conversation-options';
import type { Conversing } from '../loop/transcript';
import { wasCompleted } from './open-writes';

export interface WarningSource extends Pick<Conversing<unknown>, 'attempt' | 'transcript' | 'tools'> {
  /** The names of all tools and delegates of the agent. */
  readonly names: readonly string[];
  readonly delegates: Delegates;
  /** True for a write tool, and for a delegate that can write. */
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
    ...findUncertain(source, calls),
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

function findFailed(source: WarningSource, calls: readonly EndedCall[]): Doubt[] {
  const done = calls.filter(({ outcome }) => outcome === 'done');
  const failed = calls.filter(({ outcome }) => outcome !== 'done');
  const isHandoff = ({ name = '' }: EndedCall): boolean => source.delegates.get(name)?.isHandoff === true;
  // A conversation is handed off only once.
  const open = failed.filter((call) =>
    isHandoff(call) ? !done.some(isHandoff) : !wasCompleted(call, failed, done),
  );
  return open.map((call) => describeFailure(source, call));
}

function describeFailure({ attempt, delegates }: WarningSource, { name, outcome }: EndedCall): Doubt {
  const isRefused = outcome === 'refused';
  const delegate = delegates.get(name ?? '');
  const { handoffLimit: limit } = attempt;
  const circle = limit !== undefined && 'agents' in limit ? limit.agents : undefined;
  if (isRefused && delegate?.isHandoff && circle?.includes(delegate.agent.name))
    return { kind: 'handoffCircle', name: delegate.agent.name };
  return { kind: isRefused ? 'refusedCall' : 'failedCall', ...omitUndefined({ name }) };
}

/** An earlier release has begun the conversation, and has only counted its calls. */
function findUnlogged({ transcript, tools, delegates, mayWrite }: WarningSource): Doubt[] {
  const logged = new Set(tools.log.calls.filter(({ outcome }) => outcome !== 'done').map(({ name }) => name));
  const matters = (name: string | undefined): boolean =>
    name === undefined || delegates.has(name) || (mayWrite(name) && !tools.workspace?.has(name));
  const counts = (transcript.state.calls ?? []).filter(hasUnfinishedCalls);
  const unlogged = counts.filter(({ name }) => matters(name) && !logged.has(name));
  return unlogged.map(({ name }) => ({ kind: 'failedCall', ...omitUndefined({ name }) }));
}

/** Finds the required delegates of which too few calls have begun a write. */
function findIdle({ tools, mayWrite }: WarningSource, calls: readonly EndedCall[]): Doubt[] {
  return [...(tools.counter?.rules ?? [])].flatMap(([name, { min }]): Doubt[] => {
    const done = calls.filter((one) => one.name === name && one.outcome === 'done');
    const working = done.filter(({ isIdle }) => !isIdle);
    const lacksWork = mayWrite(name) && working.length < done.length && working.length < min;
    return lacksWork ? [{ kind: 'missingWork', name }] : [];
  });
}

function findUncertain({ tools, mayWrite }: WarningSource, calls: readonly EndedCall[]): Doubt[] {
  return calls.flatMap(({ name, lasting }): Doubt[] => {
    if (name === undefined || !lasting || !mayWrite(name) || tools.isDroppedWithAgent(name)) return [];
    return [{ kind: 'uncertainWrite', name }];
  });
}

/** A conversation that 0.7.0 or an earlier release has begun may have run an equal write twice. */
function findUngatedRepeats({ tools, mayWrite }: WarningSource, calls: readonly EndedCall[]): Doubt[] {
  const counts = new Map<string, { readonly name: string; readonly times: number }>();
  for (const { name, input, outcome, isIdle, isGated } of calls) {
    if (name === undefined || isGated || outcome !== 'done' || isIdle) continue;
    if (!mayWrite(name) || tools.isDroppedWithAgent(name)) continue;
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
    reused: calls.flatMap(({ name, isReused }) => (isReused ? (name ?? []) : [])),
    countRequired: (name) => tools.counter?.rules.get(name)?.min ?? 0,
    countOwn: (name) => calls.filter((one) => one.name === name && one.outcome === 'done').length,
  });
}
