/** Loads the unsaved changes that a step sees, and applies them to the saved knowledge. */
import { type TaskOrder, orderByCause } from '../../core/crdt/causal-order';
import { isRemoval } from '../../core/crdt/collection';
import type { Operation, ReplicaState } from '../../core/crdt/replica';
import { addressOf } from '../../core/crdt/reversal';
import { type StepOperations, applySteps, beginMerge } from '../../core/crdt/step-operations';
import type {
  Causes,
  HandedChanges,
  LaterRounds,
  ReplacedKeys,
  Round,
  SpareSteps,
  TaskView,
} from '../../core/task/causes';
import type { Change, EarlierExecutions } from '../../core/task/step-changes';
import { AdvancingView } from './advancing-view';
import { type ExpiredView, UNSAVED } from './knowledge-draft';
import type { CompletedStep, LearnedSteps } from './learned-steps';

/** The team, or one user. */
export interface Owner {
  readonly user?: string | undefined;
  /** Time of the last deletion of the user's knowledge. Changes from before it are left out. */
  readonly deletedAt?: number | undefined;
}

/** The steps that a caller also sees after round 0. */
export interface LaterView extends Pick<LaterRounds, 'learned' | 'hidden'> {
  /** May have more executions than the view of the step's start. */
  readonly earlier?: EarlierExecutions | undefined;
  /** Number of those executions that the saved knowledge has. Default: those in the view of the step's start. */
  readonly savedExecutions?: number | undefined;
}

/** A step that reads, at one point of its work. */
export interface Reader {
  readonly id: string;
  readonly round: Round | undefined;
  readonly operations: readonly Operation[];
}

interface SeenStep extends CompletedStep {
  readonly isSeenAtStart: boolean;
  /** Present if the saved knowledge already has the step's changes: those for the team, or all. */
  readonly saved?: 'team' | 'all';
}

interface RunningCaller extends Omit<HandedChanges, 'changes'> {
  readonly chains: readonly {
    readonly deletedAt?: number | undefined;
    readonly changes: readonly Change[];
  }[];
}

interface Parts {
  /** Number of steps that had completed at the start. */
  readonly saw: number;
  /** In the order of their completion. */
  readonly completed: readonly SeenStep[];
  /** The outermost first. */
  readonly callers: readonly RunningCaller[];
  readonly order: TaskOrder;
  readonly hidden: LaterRounds['hidden'];
  /** In a row, the changes of the task that called `map`. */
  readonly ofMap: SeenChanges | undefined;
}

export class SeenChanges {
  private readonly views = new WeakMap<ReplicaState, AdvancingView>();
  /** True if each round only adds steps to the view: no work is hidden, reused, saved, or replaced by rows. */
  private readonly onlyGrows: boolean;

  private constructor(private readonly parts: Parts) {
    const { hidden = [], order, completed } = parts;
    const exceptions = [...hidden, ...order.maps, ...Object.keys(order.spare ?? {})];
    this.onlyGrows = exceptions.length === 0 && completed.every(({ saved }) => saved === undefined);
  }

  /** `view` must be as old as the saved knowledge to which it is applied. */
  static async load(steps: LearnedSteps, view: TaskView, later?: LaterView): Promise<SeenChanges> {
    const { learned, causes } = view;
    const saw = causes?.saw ?? Math.max(0, ...learned.map(({ at }) => at + 1));
    const mapView = causes?.ofMap && (await steps.load(causes.ofMap));
    const undone = new Set(causes?.hidden?.map(({ at }) => at));
    const completed = (await loadCompleted(steps, view, saw, later)).filter(({ at }) => !undone.has(at));
    const spare = causes && selectSpare(causes, completed);
    return new SeenChanges({
      saw,
      completed,
      callers: await Promise.all((causes?.callers ?? []).map((caller) => loadCaller(steps, caller))),
      order: { maps: await steps.readReplaced(causes?.replaced ?? []), spare },
      hidden: later?.hidden,
      ofMap: mapView && (await SeenChanges.load(steps.ofTask(mapView.root), mapView)),
    });
  }

  /** The place of the step among the changes of its task. */
  get viewpoint(): Pick<ReplacedKeys, 'saw' | 'callers'> {
    return { saw: this.parts.saw, callers: listRounds(this.parts.callers) };
  }

  /** See `StepChanges.sawSaved`. */
  get sawSaved(): number {
    const saved = this.parts.completed.filter((step) => step.saved !== undefined);
    return Math.max(0, ...saved.map(({ at }) => at + 1));
  }

  /** The changes of all owners that the step sees at its start, in no order. */
  get changes(): Change[] {
    const { completed, callers } = this.parts;
    const handed = callers.flatMap(({ chains }) => chains.flatMap(({ changes }) => changes));
    return [
      ...completed.filter(({ isSeenAtStart }) => isSeenAtStart).flatMap(({ changes }) => changes),
      ...handed,
    ];
  }

  /** Returns true if a step or a caller has written under `name`, and not for a user. The entry may be gone again. */
  hasWritten(name: string): boolean {
    const { completed, callers, ofMap } = this.parts;
    const isWrite = (change: Change): boolean =>
      change.name === name && change.user === undefined && !isRemoval(change);
    const authors = [...completed, ...callers.flatMap(({ chains }) => chains)];
    return authors.some(({ changes }) => changes.some(isWrite)) || ofMap?.hasWritten(name) === true;
  }

  /** Returns a copy of `saved` with the changes for `owner`, and with those of the `reader` itself. */
  applyTo(saved: ReplicaState, owner: Owner, reader?: Reader): ReplicaState {
    const { ofMap, order } = this.parts;
    const current = ofMap?.applyTo(saved, owner) ?? saved.copy(UNSAVED);
    // Each step of a row has seen the changes of the map's task.
    const lastWrite = current.lastWrite;
    const sawSaved = owner.user === undefined ? this.sawSaved : 0;
    const own = reader && {
      ...this.viewpoint,
      sawSaved,
      hidden: this.parts.hidden,
      at: Infinity,
      id: reader.id,
      operations: reader.operations,
    };
    const completed = this.listCompleted(owner, reader?.round, reader?.id);
    // A step completes before its callers.
    const steps = [
      ...completed,
      ...(own === undefined ? [] : [own]),
      ...this.listCallers(owner).toReversed(),
    ];
    const ordered = orderByCause(
      steps.map((step) => ({ ...step, lastWrite })),
      owner.user,
      order,
    );
    const merge = beginMerge(ordered);
    applySteps(current, ordered, Date.now(), merge);
    if (own !== undefined && this.onlyGrows) {
      const built = { replica: current, merge, round: reader?.round, completed, ordered };
      this.views.set(current, new AdvancingView({ ...built, reader: { ...own, lastWrite } }));
    }
    return current;
  }

  /** Like {@link applyTo}, but continues its result for an earlier round. Returns undefined if that is not possible. */
  advance({ replica, applied }: ExpiredView, owner: Owner, reader: Reader): ReplicaState | undefined {
    const view = this.views.get(replica);
    const { round, operations } = reader;
    if (view === undefined || round === undefined) return undefined;
    const steps = this.parts.completed
      .filter(({ at, isSeenAtStart }) => view.round.saw <= at && at < round.saw && !isSeenAtStart)
      .map((step) => selectOperations(step, owner));
    return view.advance(round, steps, operations, applied) ? replica : undefined;
  }

  /** Returns true if work that `round` sees, and that may still be discarded, may have removed the entry of `removal`. */
  hasRemoval(removal: Operation, owner: Owner, round: Round | undefined): boolean {
    const address = addressOf(removal);
    const steps = [...this.listCompleted(owner, round), ...this.listCallers(owner)];
    const isSame = (operation: Operation): boolean =>
      isRemoval(operation) && addressOf(operation) === address;
    if (steps.some(({ operations }) => operations.some(isSame))) return true;
    const { order, ofMap } = this.parts;
    const ofRows = order.maps.flatMap(({ keys }) => keys);
    if (ofRows.some((key) => key.user === owner.user && key.address === address)) return true;
    return ofMap?.hasRemoval(removal, owner, undefined) ?? false;
  }

  private listCompleted(owner: Owner, round: Round | undefined, reader?: string): StepOperations[] {
    const { user } = owner;
    const hidden = new Set(round && listHidden(this.parts.hidden ?? [], round));
    const isSeenInRound = (at: number): boolean => round !== undefined && at < round.saw && !hidden.has(at);
    // After a resume, the saved knowledge also has parallel steps. An older change of a caller must not hide those.
    const isSavedInParallel = ({ saved, callers = {} }: SeenStep): boolean =>
      saved !== undefined && user === undefined && reader !== undefined && !Object.hasOwn(callers, reader);
    const seen = this.parts.completed.filter(
      (step) => step.isSeenAtStart || isSeenInRound(step.at) || isSavedInParallel(step),
    );
    return seen.map((step) => selectOperations(step, owner));
  }

  private listCallers({ user, deletedAt }: Owner): StepOperations[] {
    const { callers } = this.parts;
    return callers.map(({ step, saw, hidden, chains }, depth) => {
      const standing = chains.filter((chain) => chain.deletedAt === deletedAt);
      const operations = standing.flatMap(({ changes }) => selectOwn(changes, user));
      return {
        at: Infinity,
        saw,
        hidden,
        id: step,
        callers: listRounds(callers.slice(0, depth)),
        operations,
      };
    });
  }
}

/** Returns the round of each caller, by its id. */
export function listRounds(
  callers: readonly Pick<HandedChanges, 'step' | 'round'>[],
): Record<string, number> {
  return Object.fromEntries(callers.map(({ step, round }) => [step, round]));
}

/** The reader, or a caller below it, may have reused a step since the reader's start. A round sees such a step only then. */
function selectSpare({ spare = {}, callers = [] }: Causes, completed: readonly SeenStep[]): SpareSteps {
  const above = new Set(callers.map(({ step }) => step));
  const seenLater = new Set(completed.filter(({ isSeenAtStart }) => !isSeenAtStart).map(({ id }) => id));
  const entries = Object.entries(spare).map(([caller, ids]): [string, readonly string[]] => [
    caller,
    above.has(caller) ? ids : ids.filter((id) => !seenLater.has(id)),
  ]);
  return Object.fromEntries(entries);
}

function selectOperations(step: SeenStep, { user, deletedAt }: Owner): StepOperations {
  const { at, saw, id, callers, changes, users, saved, sawSaved, hidden } = step;
  const isDeleted = user !== undefined && users?.[user]?.deletedAt !== deletedAt;
  const isSaved = saved === 'all' || (saved === 'team' && user === undefined);
  const operations = isDeleted ? [] : selectOwn(changes, user);
  return { at, saw, id, callers, hidden, ...(user === undefined && { sawSaved }), isSaved, operations };
}

function selectOwn(changes: readonly Change[], user: string | undefined): Change[] {
  return changes.filter((change) => change.user === user);
}

function listHidden(hidden: NonNullable<LaterRounds['hidden']>, { number }: Round): number[] {
  return hidden.filter(({ from, until = Infinity }) => from <= number && number < until).map(({ at }) => at);
}

async function loadCaller(
  steps: LearnedSteps,
  { changes, ...caller }: HandedChanges,
): Promise<RunningCaller> {
  const chains = changes.map(async ({ deletedAt, ...last }) => ({
    deletedAt,
    changes: await steps.receive([last]),
  }));
  return { ...caller, chains: await Promise.all(chains) };
}

async function loadCompleted(
  steps: LearnedSteps,
  { learned, causes }: TaskView,
  saw: number,
  later: LaterView | undefined,
): Promise<SeenStep[]> {
  // A step can be in several lists. The first one says whether the saved knowledge has it.
  const found = new Map<string, SeenStep>();
  const add = (step: SeenStep): void => {
    if (!found.has(step.artifact)) found.set(step.artifact, step);
  };
  for (const step of await steps.read(learned)) add({ ...step, isSeenAtStart: true });
  for (const step of await steps.readEarlier(causes?.earlier))
    add({ ...step, isSeenAtStart: step.at < saw, saved: step.skipsUsers ? 'all' : 'team' });

  const savedExecutions = later?.savedExecutions ?? causes?.earlier?.executions.length ?? 0;
  // These executions have ended after the step had read the saved knowledge.
  const endedSince = later?.earlier?.executions.slice(savedExecutions) ?? [];
  for (const latest of [...endedSince.map((one) => one.latest), { value: later?.learned ?? [] }])
    for (const step of await steps.read(await steps.load(latest))) add({ ...step, isSeenAtStart: false });
  return [...found.values()].sort((a, b) => a.at - b.at);
}
