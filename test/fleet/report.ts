import { FAULT_KINDS, type Fault } from './faults';
import type { Ended } from './people';
import type { World } from './world';

/** Returns what a run of the fleet has done, as text. */
export function formatReport(ended: readonly Ended[], faults: readonly Fault[], world: World): string {
  const dossiers = ended.map(({ job }) => world.dossier(job.id));
  const effects = dossiers.flatMap((one) => one.effects);
  const calls = dossiers.flatMap(({ job, calls: own }) => own.map(({ name }) => `${job.id} ${name}`));
  const outcomes = ended.map(({ failure }) => failure?.type ?? 'completed');
  const count = (outcome: string): string => `${outcomes.filter((one) => one === outcome).length} ${outcome}`;
  const seconds = ended.map(({ start, end }) => Math.round((end - start) / 1000)).toSorted((a, b) => a - b);
  const rows = FAULT_KINDS.map((kind) => {
    const own = faults.filter((fault) => fault.kind === kind);
    const long = own.filter(({ start, end }) => end - start > 10_000);
    const open = own.reduce((sum, fault) => sum + fault.open, 0);
    return [kind, own.length, long.length, own.filter((fault) => fault.open > 0).length, open];
  });
  return [
    `${ended.length} tasks, ${ended.filter(({ job }) => job.after).length} of them turns: ${[...new Set(outcomes)].map(count).join(', ')}`,
    `Duration of a task: median ${seconds[seconds.length >> 1]} s, longest ${seconds.at(-1)} s`,
    `${effects.filter(({ what }) => what === 'done').length} effects, ${effects.filter(({ what }) => what === 'undone').length} of them undone`,
    `${calls.length} model calls, ${calls.length - new Set(calls).size} of them repeats`,
    '',
    ...[['fault', 'count', 'over 10 s', 'hit a step', 'open requests'], ...rows].map((row) =>
      row.map((cell) => String(cell).padEnd(15)).join(''),
    ),
  ].join('\n');
}
