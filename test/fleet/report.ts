import type { Faults } from './faults';
import type { Ended } from './people';
import { AT_ONCE, type Job, listNotes, listRows } from './program';
import { listOpen, medianSeconds } from './rules';
import type { Effect, World } from './world';

/** Returns what a run of the fleet has done, as text. */
export function formatReport(ended: readonly Ended[], faults: Faults, world: World): string {
  const dossiers = ended.map(({ job }) => world.dossier(job.id));
  const effects = dossiers.flatMap((one) => one.effects);
  const calls = dossiers.flatMap(({ job, calls: own }) => own.map(({ name }) => `${job.id} ${name}`));
  const outcomes = ended.map(({ failure }) => failure?.type ?? 'completed');
  const count = (outcome: string): string => `${outcomes.filter((one) => one === outcome).length} ${outcome}`;
  const longest = Math.round(Math.max(...ended.map(({ start, end }) => end - start)) / 1000);
  const byUser = countUndone(ended, world, 'user');
  const byEdit = countUndone(ended, world, 'edit');
  const { saved, dropped, shared, shown } = countNotes(ended, world);
  const mapped = countRows(ended, world);
  const rows = faults.kinds.map((kind) => {
    const own = faults.past.filter((fault) => fault.kind === kind);
    const long = own.filter(({ start, end }) => end - start > 10_000);
    const open = own.reduce((sum, fault) => sum + fault.open, 0);
    return [kind, own.length, long.length, own.filter((fault) => fault.open > 0).length, open];
  });
  return [
    `${ended.length} tasks, ${ended.filter(({ job }) => job.turn).length} of them turns: ${[...new Set(outcomes)].map(count).join(', ')}`,
    `Duration of a task: median ${medianSeconds(ended)} s, longest ${longest} s`,
    `${effects.filter(({ what }) => what === 'done').length} effects, ${effects.filter(({ what }) => what === 'undone').length} of them undone`,
    `${byUser.jobs} completed tasks undone by their users, with ${byUser.effects} effects`,
    `${ended.filter(({ job }) => job.turn?.edit).length} edits, which undid ${byEdit.jobs} turns with ${byEdit.effects} effects`,
    `${countTrees(ended, world)} workspaces compared with their commands`,
    `${saved} notes saved, ${dropped} dropped with their tasks; ${shared} tasks shared notes, ${shown} saw earlier facts`,
    `${ended.filter(({ job }) => job.called).length} tasks with a called task, ${ended.filter(({ job }) => job.queue).length} in queues`,
    `${ended.filter(({ job }) => job.startedIn).length} background jobs, with ${dossiers.flatMap((one) => one.notices).length} notices`,
    `${mapped.done} mapped rows with effects, ${mapped.undone} of them undone with their tasks`,
    `${world.throttled.length} throttled calls, ${countAtLimit(world)} of which reached the limit`,
    `${calls.length} model calls, ${calls.length - new Set(calls).size} of them repeats`,
    `${faults.forcedStops} workers with an old password did not stop in time, and were killed`,
    '',
    ...[['fault', 'count', 'over 10 s', 'hit a step', 'open requests'], ...rows].map((row) =>
      row.map((cell) => String(cell).padEnd(19)).join(''),
    ),
  ].join('\n');
}

/** Counts the mapped rows that had an effect and do not fail on purpose, and those of them that were undone. */
export function countRows(ended: readonly Ended[], world: World): Readonly<Record<Effect['what'], number>> {
  const total = { done: 0, undone: 0 };
  for (const { job } of ended) {
    const firsts = listRows(job.parts).flatMap(([first]) =>
      first && !('isCaught' in first) ? [first.id] : [],
    );
    for (const { id, what } of world.dossier(job.id).effects) if (firsts.includes(id)) total[what] += 1;
  }
  return total;
}

/** Counts the throttled calls that took the last permit. */
export function countAtLimit({ throttled }: World): number {
  return throttled.filter(({ at }) => listOpen(throttled, at).length >= AT_ONCE).length;
}

/** Counts the steps with a workspace whose files the world has seen. */
export function countTrees(ended: readonly Ended[], world: World): number {
  return new Set(ended.flatMap(({ job }) => world.dossier(job.id).trees.map(({ id }) => `${job.id} ${id}`)))
    .size;
}

/**
 * Counts the notes that completed and failed jobs have taken. Also counts the jobs in which a step read the notes of
 * another step, and those with a fact of another job in a prompt.
 */
export function countNotes(
  ended: readonly Ended[],
  world: World,
): Readonly<Record<'saved' | 'dropped' | 'shared' | 'shown', number>> {
  const total = { saved: 0, dropped: 0, shared: 0, shown: 0 };
  for (const { job, used } of ended) {
    const { calls } = world.dossier(job.id);
    const taken = new Set(calls.flatMap(({ counts }) => counts.map(({ note }) => note)));
    total[used === undefined ? 'dropped' : 'saved'] += taken.size;
    const parts = job.parts.filter((part) => listNotes([part]).some((note) => taken.has(note)));
    if (!job.isolatesSteps && parts.length > 1) total.shared += 1;
    if (calls.some(({ facts }) => facts.some((fact) => fact.job !== job.id))) total.shown += 1;
  }
  return total;
}

/** Counts the effects that were undone after their jobs had completed, and those jobs. */
export function countUndone(
  ended: readonly Ended[],
  world: World,
  by: NonNullable<Job['undoneBy']>,
): { readonly jobs: number; readonly effects: number } {
  const counts = ended
    .filter(({ job, used }) => job.undoneBy === by && used !== undefined)
    .map(({ job, end }) =>
      // An edit may undo a turn before its user has read the result. A completed turn undoes nothing itself.
      world
        .dossier(job.id)
        .effects.filter(({ what, at }) => what === 'undone' && (by === 'edit' || at >= end)),
    )
    .map(({ length }) => length);
  return { jobs: counts.filter((one) => one > 0).length, effects: counts.reduce((sum, one) => sum + one, 0) };
}
