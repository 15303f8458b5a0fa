/** Finds the signs of missing or doubled work in the calls of a conversation. They are in its transcript, so all attempts agree. */
import { listReplacedDoubts } from '../../activities/attempt/replaced-doubts';
import {
  type Doubt,
  WARNINGS_MAXIMUM,
  limitByKind,
  limitDoubts,
  toWarning,
} from '../../core/delegation/doubts';
import { hasUnfinishedCalls } from '../../core/delegation/work-report';
import type { TaskWarning } from '../../core/task/task-warning';
import { listEndings } from '../../core/task/warnings';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/entries';
import type { Delegates } from '../delegation/delegates';
import type { Conversing } from '../loop/transcript';

export interface DoubtSource extends Pick<Conversing<unknown>, 'attempt' | 'transcript' | 'tools'> {
  /** The names of all tools and delegates of the agent. */
  readonly names: readonly string[];
  readonly delegates: Delegates;
  /** True for a write tool, and for a delegate that can write. */
  readonly mayWrite: (name: string) => boolean;
}

export function findDoubts(source: DoubtSource): Doubt[] {
  const { transcript, tools } = source;
  // The model sees and corrects its failed edits and commands, and runs the same command many times.
  const calls = tools.log.calls.filter(({ name }) => name === undefined || !tools.workspace?.has(name));
  return limitDoubts([
    ...(transcript.state.hasDroppedCall ? [{ kind: 'droppedCall' as const }] : []),
    ...findFailed(source, calls),
    ...findUnlogged(source),
    ...findIdle(source, calls),
    ...findUncertain(source, calls),
    ...findRepeated(source, calls),
    ...findReplaced(source, calls),
  ]);
}

/** Returns the warnings that `check` gets: those that the step would have with this answer, and those of its calls. */
export function listWarningsSoFar(source: DoubtSource, isSilent: boolean): TaskWarning[] {
  const { attempt, transcript, tools } = source;
  const endings = listEndings({
    ...omitUndefined({ cutOff: transcript.state.cutOff }),
    ...(isSilent && { silent: true }),
  });
  const own = [...endings, ...findDoubts(source), ...(attempt.replacement?.doubts ?? [])];
  const ofStep = own.map((doubt) => toWarning(tools.context.step, tools.agent, doubt));
  const ofCalls = tools.log.calls.flatMap(({ warnings = [] }) => warnings);
  return limitByKind([...ofStep, ...ofCalls], WARNINGS_MAXIMUM);
}

function findFailed(source: DoubtSource, calls: readonly EndedCall[]): Doubt[] {
  const done = calls.filter(({ outcome }) => outcome === 'done');
  const failed = calls.filter((call) => call.outcome !== 'done' && !isMadeUp(source, call, calls, done));
  return failed.map((call) => describeFailure(source, call));
}

/** Returns true if a completed call has done the work of `call`. */
function isMadeUp(
  { delegates }: DoubtSource,
  call: EndedCall,
  all: readonly EndedCall[],
  done: readonly EndedCall[],
): boolean {
  const { name, input, outcome, hasRun } = call;
  // The model has misspelled the name.
  if (name === undefined) return done.some((one) => one.input === input);
  // A conversation is handed off only once.
  if (delegates.get(name)?.isHandoff) return done.some((one) => delegates.get(one.name ?? '')?.isHandoff);
  // The schema has refused the input, so the same input can never complete.
  const isInvalid = outcome === 'failed' && !hasRun;
  if (isInvalid)
    return all.slice(all.indexOf(call)).some((one) => one.name === name && one.outcome === 'done');
  return done.some((one) => one.name === name && one.input === input);
}

function describeFailure({ attempt, delegates }: DoubtSource, { name, outcome }: EndedCall): Doubt {
  const isRefused = outcome === 'refused';
  const delegate = delegates.get(name ?? '');
  const { handoffLimit: limit } = attempt;
  const circle = limit !== undefined && 'agents' in limit ? limit.agents : undefined;
  if (isRefused && delegate?.isHandoff && circle?.includes(delegate.agent.name))
    return { kind: 'handoffCircle', name: delegate.agent.name };
  return { kind: 'failedCall', ...omitUndefined({ name }), ...(isRefused && { isRefused }) };
}

/** An earlier release has begun the conversation, and has only counted its calls. */
function findUnlogged({ transcript, tools, delegates, mayWrite }: DoubtSource): Doubt[] {
  const logged = new Set(tools.log.calls.filter(({ outcome }) => outcome !== 'done').map(({ name }) => name));
  const matters = (name: string | undefined): boolean =>
    name === undefined || delegates.has(name) || (mayWrite(name) && !tools.workspace?.has(name));
  const counts = (transcript.state.calls ?? []).filter(hasUnfinishedCalls);
  const unlogged = counts.filter(({ name }) => matters(name) && !logged.has(name));
  return unlogged.map(({ name }) => ({ kind: 'failedCall', ...omitUndefined({ name }) }));
}

/** Finds the required delegates of which too few calls have begun a write. */
function findIdle({ tools }: DoubtSource, calls: readonly EndedCall[]): Doubt[] {
  return [...(tools.counter?.rules ?? [])].flatMap(([name, { min }]): Doubt[] => {
    const done = calls.filter((one) => one.name === name && one.outcome === 'done');
    const working = done.filter(({ isIdle }) => !isIdle);
    const lacksWork = working.length < done.length && working.length < min;
    return lacksWork ? [{ kind: 'missingWork', name }] : [];
  });
}

function findUncertain({ tools, mayWrite }: DoubtSource, calls: readonly EndedCall[]): Doubt[] {
  return calls.flatMap(({ name, lasting }): Doubt[] => {
    if (name === undefined || !lasting || !mayWrite(name) || tools.isDroppedWithAgent(name)) return [];
    return [{ kind: 'uncertainWrite', name }];
  });
}

function findRepeated({ tools, mayWrite }: DoubtSource, calls: readonly EndedCall[]): Doubt[] {
  const counts = new Map<string, { readonly name: string; readonly times: number }>();
  for (const { name, input, outcome, isIdle } of calls) {
    if (name === undefined || outcome !== 'done' || isIdle) continue;
    // A memory keeps a fact once.
    if (!mayWrite(name) || tools.isDroppedWithAgent(name)) continue;
    const key = `${name} ${input}`;
    counts.set(key, { name, times: (counts.get(key)?.times ?? 0) + 1 });
  }
  const countAsked = (name: string): number => Math.max(1, tools.counter?.rules.get(name)?.min ?? 0);
  const repeated = [...counts.values()].filter(({ name, times }) => times > countAsked(name));
  return repeated.map((one) => ({ kind: 'repeatedWrite', ...one }));
}

function findReplaced({ attempt, tools, names }: DoubtSource, calls: readonly EndedCall[]): Doubt[] {
  // Other code has called `act` in its own step.
  if (attempt.step?.agent !== tools.agent) return [];
  return listReplacedDoubts(attempt, {
    names,
    reused: calls.flatMap(({ name, isReused }) => (isReused ? (name ?? []) : [])),
    countRequired: (name) => tools.counter?.rules.get(name)?.min ?? 0,
    countOwn: (name) => calls.filter((one) => one.name === name && one.outcome === 'done').length,
  });
}
