/** Compares what the world has seen of a job with its program. Each rule returns its violations. */
import { isDeepStrictEqual } from 'node:util';
import type { Attempt } from './attempts';
import type { Cores } from './cores';
import type { Fault } from './faults';
import type { Ended } from './people';
import {
  AT_ONCE,
  type Job,
  type Part,
  countCalls,
  flatten,
  formatFact,
  listNotes,
  listRows,
  predictTree,
} from './program';
import type { Dossier, Seen, ThrottledCall } from './world';

/** Longest stall in ms that must not repeat a model call. */
const STALL = 10_000;
/** Stalls that are less than one heartbeat interval apart count as one. */
const HEARTBEAT_INTERVAL = 4000;
const DEFAULT_ATTEMPTS = 3;
/** Time in ms after which a task continues next to the undo of a caught failure. */
const UNDO_PATIENCE = 30_000;
/** Median duration of a task in s, in a long run with {@link USUAL_CORES} cores. */
export const USUAL_MEDIAN = 52;
const USUAL_CORES = 2;
/** Largest allowed ratio of a run's median to the usual one. */
const SLOWDOWN_MAXIMUM = 3;

type Period = Pick<Fault, 'start' | 'end'>;

export interface Evidence {
  readonly ended: Ended;
  readonly dossier: Dossier;
  readonly faults: readonly Fault[];
  /** The attempts of the job's steps. */
  readonly attempts: readonly Attempt[];
  /** The ids of all jobs that have completed. */
  readonly completed: ReadonlySet<string>;
  /** The dossiers of the jobs that joined the queue before this one. */
  readonly ahead: readonly Dossier[];
  /** The throttled calls of all jobs. */
  readonly throttled: readonly ThrottledCall[];
}

export const FAILURE_RULE =
  'no task fails because of faults, unless a kill or a long stall hit each attempt of the failed step';

export const RULES: Readonly<Record<string, (evidence: Evidence) => string[]>> = {
  [FAILURE_RULE]({ ended, faults, attempts }) {
    const { job, failure, start, end } = ended;
    const planned = plannedFailure(job.parts);
    const isShort = job.calls !== undefined && job.calls < countCalls(job.parts);
    if (failure === undefined) return planned !== undefined || isShort ? ['completed, but should fail'] : [];
    if (failure.type === planned) return [];
    const during = faults.filter((fault) => fault.start < end && fault.end > start);
    // An interrupted call counts in the budget.
    const mayRepeat = job.calls !== undefined && interruptions(during).length > 0;
    if (failure.type === 'BudgetReached' && (isShort || mayRepeat)) return [];
    // Its user has stopped waiting for the reservation of that call.
    if (failure.type === 'Cancelled' && mayRepeat) return [];
    const isExcused = failure.type === 'TimedOut' && isTimeoutExcused(ended, attempts, faults);
    return isExcused ? [] : [JSON.stringify(failure)];
  },

  'a task keeps all its effects or none, and none after its undo'({ ended: { job, used }, dossier }) {
    const isUndone = used !== undefined && job.undoneBy !== undefined;
    const racers = job.parts.flatMap((part) => (part.kind === 'race' ? part.parts : []));
    return job.parts.flatMap(flatten).flatMap((one) => {
      if (one.kind !== 'book' && one.kind !== 'pay' && one.kind !== 'notify') return [];
      // A message cannot be undone, and the loser of a race keeps its effect if it ended early enough.
      if (one.kind === 'notify' && used === undefined) return [];
      if (!isUndone && racers.includes(one as Part) && used?.includes(one.id) === false) return [];
      const succeeds =
        used !== undefined &&
        !('isCaught' in one) &&
        !('fails' in one) &&
        !('approval' in one && one.approval === 'no');
      const stays = succeeds && (!isUndone || one.kind === 'notify');
      const isInPlace = count(dossier, one.id, 'done') > count(dossier, one.id, 'undone');
      return isInPlace === stays ? [] : [`${one.id} is ${stays ? 'missing' : 'still in place'}`];
    });
  },

  'a result has the output of each step'({ ended: { job, used } }) {
    const pattern = (part: Part): string => {
      if (part.kind === 'map') return part.rows.flat().map(pattern).join('');
      if (!('parts' in part)) return 'isCaught' in part ? '' : `${part.id},`;
      return `(${part.parts.map(pattern).join(part.kind === 'race' ? '|' : '')})`;
    };
    const text = used?.map((id) => `${id},`).join('');
    return text === undefined || new RegExp(`^${job.parts.map(pattern).join('')}$`).test(text) ? [] : [text];
  },

  'a workspace ends with the changes of each command, exactly once'({ ended: { job, used }, dossier }) {
    const steps = job.parts.flatMap((part) => ('parts' in part ? part.parts : [part]));
    return steps.flatMap((step) => {
      if (step.kind !== 'code') return [];
      const trees = dossier.trees.filter(({ id }) => id === step.id);
      if (trees.length === 0 && used !== undefined) return [`${step.id} has no tree`];
      const expected = predictTree(step);
      return trees
        .filter(({ files }) => !isDeepStrictEqual({ ...files }, expected))
        .map(({ files }) => `${step.id} has ${JSON.stringify(files)}, expected ${JSON.stringify(expected)}`);
    });
  },

  "a customer's memory has each note of a completed task once, from its result until its undo, and none of a failed task"({
    ended: { job, used },
    dossier,
  }) {
    const notes = used === undefined ? [] : listNotes(job.parts);
    const all = { facts: notes.map((note) => formatFact(job, note)).toSorted(), count: notes.length };
    const none = { facts: [], count: 0 };
    // The undo of an edit may run before the first read.
    const atResult = job.undoneBy === 'edit' ? [all, none] : [all];
    const atEnd = job.undoneBy === undefined ? [all] : [none];
    return dossier.saved.flatMap((saved, index) => {
      const expected = index === 0 ? atResult : atEnd;
      const found = { ...saved, facts: saved.facts.toSorted() };
      return expected.some((one) => isDeepStrictEqual(found, one))
        ? []
        : [`has ${JSON.stringify(saved)}, expected ${JSON.stringify(expected)}`];
    });
  },

  "the team's knowledge counts each note of a completed task once, and none after its undo"({
    ended: { job, used },
    dossier,
  }) {
    const { length } = listNotes(job.parts);
    const kept = job.undoneBy === undefined ? length : 0;
    // The team keeps the changes of a failed task's completed steps.
    const isRight = used === undefined ? dossier.teamCount <= length : dossier.teamCount === kept;
    return isRight ? [] : [`has ${dossier.teamCount} of ${length} notes`];
  },

  'a step sees its own notes, and those of earlier steps only if its task shares knowledge': ({
    ended: { job },
    dossier: { calls },
  }) =>
    calls
      .flatMap(({ counts }) => counts)
      .filter(({ note, values }) => values.some((value) => value !== predictCount(job, note)))
      .map((seen) => `${JSON.stringify(seen)}, expected ${predictCount(job, seen.note)}`),

  'a prompt has no fact of another customer or of a failed task': ({ ended: { job }, dossier, completed }) =>
    dossier.calls
      .flatMap(({ facts }) => facts)
      .filter((fact) => fact.customer !== job.customer || (fact.job !== job.id && !completed.has(fact.job)))
      .map((fact) => JSON.stringify(fact)),

  'no effect happens twice': ({ dossier }) =>
    dossier.effects
      .filter(({ id, what }) => count(dossier, id, what) > 1)
      .map((effect) => JSON.stringify(effect)),

  'effects are undone in reverse order'({ ended: { job }, dossier }) {
    const position = (id: string): number => findPosition(job, id);
    // The loser of a race runs at the same time as later parts, and is undone in parallel with them.
    const all = listUndone(dossier).filter((id) => job.parts[position(id)]?.kind !== 'race');
    // Caught failures and failed rows follow the next rule instead.
    const undone = all.filter((id) => !listCaught(job).includes(id));
    const isWrong = undone.some((id, index) => position(id) > position(undone[index - 1] ?? id));
    return isWrong ? [undone.join()] : [];
  },

  'a caught failure is undone before a later part has an effect, unless its undo is late'({
    ended: { job },
    dossier: { effects },
  }) {
    const done = effects.filter(({ what }) => what === 'done');
    const caught = done.filter(({ id }) => listCaught(job).includes(id));
    return caught.flatMap(({ id, at }) => {
      const undone = effects.find((one) => one.id === id && one.what === 'undone');
      const earliest = Math.min(undone?.at ?? Infinity, at + UNDO_PATIENCE);
      const later = done.filter((one) => findPosition(job, one.id) > findPosition(job, id));
      return later.filter((one) => one.at < earliest).map((one) => `${one.id} before the undo of ${id}`);
    });
  },

  'the effects of a row are undone in reverse order': ({ ended: { job }, dossier }) =>
    listRows(job.parts).flatMap((row) => {
      const undone = listUndone(dossier).filter((id) => row.some((one) => one.id === id));
      const expected = row.map(({ id }) => id).filter((id) => undone.includes(id));
      return isDeepStrictEqual(undone, expected.toReversed()) ? [] : [undone.join()];
    }),

  'a queued task has no effect before the tasks ahead of it have ended, with their undoing'({
    dossier,
    ahead,
    completed,
  }) {
    const first = Math.min(...[...dossier.effects, ...dossier.calls].map(({ at }) => at));
    return ahead.flatMap(({ job, effects }) => {
      // Users request the undo of a completed task after all tasks of its key have ended.
      const isRequested = completed.has(job.id) && job.undoneBy !== undefined;
      const own = effects.filter(({ what }) => !isRequested || what === 'done');
      return own.filter(({ at }) => at > first).map((effect) => JSON.stringify(effect));
    });
  },

  'no effect happens before its approval': ({ ended: { job }, dossier }) =>
    job.parts.flatMap(flatten).flatMap((one) => {
      if (!('approval' in one)) return [];
      const approved = dossier.approved.get(one.id) ?? Infinity;
      return dossier.effects.some(({ id, at }) => id === one.id && at < approved) ? [one.id] : [];
    }),

  'a throttle has at most `atOnce` open calls, apart from those of a worker with a stall of over 10 s'({
    ended: { job },
    faults,
    throttled,
  }) {
    return throttled
      .filter((call) => call.job === job.id)
      .map(({ at }) => listOpen(throttled, at).filter((call) => !wasStalled(call, faults)))
      .filter((open) => open.length > AT_ONCE)
      .map((open) => JSON.stringify(open));
  },

  'no budget is exceeded': ({ ended: { job }, dossier: { calls } }) =>
    calls.length > (job.calls ?? Infinity) ? [`${calls.length} calls, with a budget of ${job.calls}`] : [],

  'a kill or a stall of over 10 s explains each repeated model call'({ dossier: { calls }, faults }) {
    return [...new Set(calls.map(({ name }) => name))].flatMap((name) => {
      const tries = calls.filter((call) => call.name === name);
      const lost = tries.filter((call, index) => wasInterrupted(call, tries[index + 1] ?? call, faults));
      return lost.length >= tries.length - 1 ? [] : [JSON.stringify(tries)];
    });
  },

  'the end of a background job reaches its thread exactly once'({
    ended: { job, used },
    dossier: { notices },
  }) {
    const expected = job.startedIn === undefined ? [] : [used === undefined ? 'failed' : 'completed'];
    return isDeepStrictEqual(notices, expected)
      ? []
      : [`has [${notices.join()}], expected [${expected.join()}]`];
  },

  'a turn sees the earlier turns that were not replaced, in order': ({
    ended: { job },
    dossier: { calls },
  }) =>
    calls
      .filter(({ jobs }) => jobs.join() !== [...(job.turn?.after ?? []), job.id].join())
      .map((call) => JSON.stringify(call)),
};

/**
 * Returns a violation if the median duration of the jobs is several times the usual one. The usual one rises if other
 * programs left the fleet fewer than {@link USUAL_CORES} cores.
 */
export function checkMedian(ended: readonly Period[], cores: Cores | undefined): string[] {
  const available = cores === undefined ? USUAL_CORES : Math.min(USUAL_CORES, cores.used + cores.idle);
  const usual = Math.round((USUAL_MEDIAN * USUAL_CORES) / available);
  const median = medianSeconds(ended);
  return median <= SLOWDOWN_MAXIMUM * usual
    ? []
    : [`The median task took ${median} s, more than ${SLOWDOWN_MAXIMUM} times the usual ${usual} s`];
}

export function medianSeconds(ended: readonly Period[]): number {
  const durations = ended.map(({ start, end }) => end - start).toSorted((a, b) => a - b);
  return Math.round((durations[durations.length >> 1] ?? 0) / 1000);
}

/** Returns the type of the failure that the parts contain on purpose. */
export function plannedFailure(parts: readonly Part[]): string | undefined {
  const bookings = parts.flatMap(flatten).filter((one) => one.kind === 'book');
  if (bookings.some(({ approval }) => approval === 'no')) return 'ApprovalRefused';
  return bookings.some(({ fails, isCaught }) => fails !== undefined && !isCaught) ? 'Refused' : undefined;
}

/** Returns the calls that are open at a time. */
export function listOpen(calls: readonly ThrottledCall[], time: number): ThrottledCall[] {
  return calls.filter(({ at, end }) => at <= time && time < end);
}

/** Returns the value that a note reads from its job's counters. Parallel steps do not see each other. */
function predictCount({ parts, isolatesSteps, called }: Job, note: string): number {
  const has = (part: Part): boolean => listNotes([part]).includes(note);
  const steps = parts.flatMap((part) => ('parts' in part ? part.parts : [part]));
  const position = parts.findIndex(has);
  // The called task shares knowledge among its own steps, even if its caller does not.
  const isCalled = called !== undefined && called.from <= position && position < called.to;
  const firstShared = isCalled ? called.from : position;
  const earlier = listNotes(parts.slice(isolatesSteps ? firstShared : 0, position));
  return earlier.length + listNotes(steps.filter(has)).indexOf(note);
}

/** Returns the ids of the undone effects, in order. */
function listUndone({ effects }: Dossier): string[] {
  return effects.filter(({ what }) => what === 'undone').map(({ id }) => id);
}

function count({ effects }: Dossier, id: string, what: string): number {
  return effects.filter((one) => one.id === id && one.what === what).length;
}

/** Returns the index of the job's part that has the step `id`. */
function findPosition({ parts }: Job, id: string): number {
  return parts.findIndex((part) => flatten(part).some((one) => 'id' in one && one.id === id));
}

function listCaught({ parts }: Job): string[] {
  return parts.flatMap(flatten).flatMap((one) => ('isCaught' in one ? [one.id] : []));
}

/** True if faults explain each step that timed out. Its callers fail with `StepFailed` instead. */
function isTimeoutExcused(
  { timedOut = [], end }: Ended,
  attempts: readonly Attempt[],
  faults: readonly Fault[],
): boolean {
  const attemptsOf = (step: string): Attempt[] =>
    attempts.filter((one) => one.step === step).toSorted((a, b) => a.start - b.start);
  const excuses = faults.filter(({ kind }) => kind !== 'password rotation');
  return timedOut.length > 0 && timedOut.every((step) => lostAllAttempts(attemptsOf(step), excuses, end));
}

/**
 * True if a separate kill or long stall hit each attempt of one step, on its machine or on the server. `attempts` are
 * in order. `jobEnd`: the time at which their job ended.
 */
function lostAllAttempts(attempts: readonly Attempt[], faults: readonly Fault[], jobEnd: number): boolean {
  const listHits = (attempt: Attempt): Period[] => {
    const end = attempt.end ?? attempts.find(({ number }) => number > attempt.number)?.start ?? jobEnd;
    // The worker still has to deliver the result after the attempt has ended.
    return listInterruptions(attempt.machine, attempt.start, end + HEARTBEAT_INTERVAL, faults);
  };
  // The first attempt counts even if its worker never began it. Then its machine is unknown.
  const listHitsBefore = ({ scheduled, start }: Attempt): Period[] =>
    faults.flatMap(({ machine }) => listInterruptions(machine, scheduled, start, faults));
  const used = new Set<number>();
  for (let number = 1; number <= DEFAULT_ATTEMPTS; number += 1) {
    const begun = attempts.filter((one) => one.number === number && one.thrown !== 'HandedBack');
    const isUnseen = number === 1 && begun.length === 0;
    const hits = isUnseen ? attempts.slice(0, 1).flatMap(listHitsBefore) : begun.flatMap(listHits);
    const hit = hits.find(({ start }) => !used.has(start));
    if (hit === undefined) return false;
    used.add(hit.start);
  }
  return true;
}

/** True if the machine of `call` was killed or stalled before the next try. A worker may send it as it wakes up. */
function wasInterrupted(call: Seen, next: Seen, faults: readonly Fault[]): boolean {
  return listInterruptions(call.machine, call.at, next.at, faults).length > 0;
}

/** Returns the kills and long stalls of a machine or of the server between two times. */
function listInterruptions(
  on: string | undefined,
  from: number,
  to: number,
  faults: readonly Fault[],
): Period[] {
  const own = faults.filter(({ machine = on }) => machine === on);
  return interruptions(own).filter(({ start, end }) => start <= to && end + HEARTBEAT_INTERVAL >= from);
}

/** True if the machine of `call` may have lost its permit in a long stall. A kill excuses nothing. */
function wasStalled(call: ThrottledCall, faults: readonly Fault[]): boolean {
  const stalls = faults.filter(({ kind }) => kind !== 'kill' && kind !== 'password rotation');
  return wasInterrupted(call, { ...call, at: call.end }, stalls);
}

/**
 * Returns the times of kills and of long stalls. A rollback or an outage of the bucket excuses nothing. A password
 * rotation counts as a stall, because a worker with the old password can never record the answer of a model.
 */
function interruptions(faults: readonly Fault[]): Period[] {
  const stalls: { start: number; end: number }[] = [];
  for (const { kind, start, end } of faults.toSorted((a, b) => a.start - b.start)) {
    if (kind === 'kill' || kind === 'bucket outage' || kind === 'rollback') continue;
    const last = stalls.at(-1);
    if (last !== undefined && start < last.end + HEARTBEAT_INTERVAL) last.end = Math.max(last.end, end);
    else stalls.push({ start, end });
  }
  return [
    ...faults.filter(({ kind }) => kind === 'kill'),
    ...stalls.filter((one) => one.end - one.start > STALL),
  ];
}
