/**
 * Orders the changes of a task by cause and effect, for both the views of its steps and its save.
 *
 * A caller completes after its delegates, but has made some changes before them. So a step is divided into its rounds.
 */
import type { ReplacedKeys, SpareSteps } from '../task/causes';
import type { Change } from '../task/step-changes';
import type { Operation } from './replica';
import { addressOf } from './reversal';
import { type StepOperations, type Viewpoint, happenedBefore, wasHandedTo } from './step-operations';

/** The facts about a task that the order needs in addition to its steps. */
export interface TaskOrder {
  /** The keys that rows have changed. The rows have saved, so the changes that they saw must not follow. */
  readonly maps: readonly ReplacedKeys[];
  /** The same for rows whose saves are taken back. An earlier execution may have left these keys out of its save. */
  readonly restored?: readonly ReplacedKeys[];
  readonly spare: SpareSteps | undefined;
}

interface RowChanges extends Viewpoint {
  readonly addresses: ReadonlySet<string>;
}

/**
 * Returns the operations that the saved knowledge lacks, each after those that its author saw. `steps` must be in the
 * order of their completion, and have only the operations for `user`, or for the team if that is undefined.
 */
export function orderByCause<Step extends StepOperations>(
  steps: readonly Step[],
  user: string | undefined,
  { maps, restored = [], spare = {} }: TaskOrder,
): Step[] {
  const rows = maps.map((map) => withoutFormerCallers(selectRowChanges(map, user), spare));
  const rounds = placeRounds(steps.map((step) => withoutFormerCallers(step, spare)));
  const standing = rounds.map((round) => withoutReplaced(round, rows));
  const missing = restored.flatMap((map) => [...selectRowChanges(map, user).addresses]);
  return selectUnsaved(standing, missing);
}

function selectRowChanges({ keys, id, saw, callers }: ReplacedKeys, user: string | undefined): RowChanges {
  const addresses = keys.filter((key) => key.user === user).map(({ address }) => address);
  return { at: Infinity, id, saw, callers, addresses: new Set(addresses) };
}

/** A spare call has seen the changes of its caller's predecessor, which has the same step id as the present agent. */
function withoutFormerCallers<Work extends Viewpoint>(work: Work, spare: SpareSteps): Work {
  const { id, callers } = work;
  if (id === undefined || callers === undefined) return work;
  const isFormer = (caller: string): boolean =>
    Object.hasOwn(spare, caller) && spare[caller]?.includes(id) === true;
  const present = Object.entries(callers).filter(([caller]) => !isFormer(caller));
  return { ...work, callers: Object.fromEntries(present) };
}

/** Puts each round just before the first step that saw it. All other rounds keep the place of their step. */
function placeRounds<Step extends StepOperations>(steps: readonly Step[]): Step[] {
  const unplaced = steps.map(divideIntoRounds);
  const ascends = unplaced.map(isAscending);
  const indexes = new Map(steps.map(({ id }, index) => [id, index]));
  const placed: Step[] = [];
  for (const [index, step] of steps.entries()) {
    const callers = Object.keys(step.callers ?? {}).flatMap((id) => indexes.get(id) ?? []);
    // The outermost caller comes first. It has completed last, so it has the highest index.
    for (const caller of callers.sort((a, b) => b - a)) {
      const rounds = unplaced[caller] ?? [];
      if (ascends[caller]) {
        const firstUnseen = rounds.findIndex((round) => !wasHandedTo(step, round));
        placed.push(...rounds.splice(0, firstUnseen < 0 ? rounds.length : firstUnseen));
      } else {
        placed.push(...rounds.filter((round) => wasHandedTo(step, round)));
        unplaced[caller] = rounds.filter((round) => !wasHandedTo(step, round));
      }
    }
    placed.push(...(unplaced[index] ?? []));
    unplaced[index] = [];
  }
  return placed;
}

/** Returns true if a step that saw one of the rounds also saw all before it. The late change of a tool breaks that order. */
function isAscending(rounds: readonly StepOperations[]): boolean {
  return rounds.every(({ round = 0, saw }, index) => {
    const before = rounds[index - 1];
    return before === undefined || ((before.round ?? 0) <= round && before.saw <= saw);
  });
}

function divideIntoRounds<Step extends StepOperations>(step: Step): Step[] {
  const rounds: (Step & { operations: Operation[] })[] = [];
  for (const { stamp, ...operation } of step.operations as readonly Change[]) {
    const [round, sawInRound] = stamp ?? [0, 0];
    const saw = Math.max(sawInRound, step.saw);
    const last = rounds.at(-1);
    if (last?.round === round && last.saw === saw) last.operations.push(operation);
    else rounds.push({ ...step, round, saw, operations: [operation] });
  }
  return rounds;
}

/** Leaves out the operations on keys that the rows of a later map have changed. */
function withoutReplaced<Step extends StepOperations>(round: Step, maps: readonly RowChanges[]): Step {
  const later = maps.filter((map) => happenedBefore(round, map));
  if (later.length === 0) return round;
  const isReplaced = (operation: Operation): boolean => {
    const address = addressOf(operation);
    return address !== undefined && later.some(({ addresses }) => addresses.has(address));
  };
  return { ...round, operations: round.operations.filter((operation) => !isReplaced(operation)) };
}

/**
 * A saved operation counts again only if an unsaved one has the same key and would overwrite it, or if its key is among
 * the `missing` ones. Counters and logs have no such keys, so nothing is doubled.
 */
function selectUnsaved<Step extends StepOperations>(rounds: Step[], missing: readonly string[]): Step[] {
  if (!rounds.some(({ isSaved }) => isSaved)) return rounds;
  const unsaved = rounds.filter(({ isSaved }) => !isSaved);
  const changed = unsaved.flatMap(({ operations }) => operations.map(addressOf));
  const contested = new Set([...changed, ...missing]);
  contested.delete(undefined);
  const isContested = (operation: Operation): boolean => contested.has(addressOf(operation));
  return rounds.map((round) =>
    round.isSaved ? { ...round, operations: round.operations.filter(isContested) } : round,
  );
}
