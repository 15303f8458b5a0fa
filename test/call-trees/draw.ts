/** Draws the call tree of a seed. */
import { Random } from '../support/random';
import {
  type Action,
  type Actor,
  type Call,
  type Change,
  DEPTH,
  KEYS,
  type Role,
  type Tree,
  type Vote,
  isModel,
  isUndoable,
  listActions,
} from './tree';

/** A tree with this many actors gets no further optional calls. */
const ACTORS = 10;

/** `callTask` has neither votes nor resumes, so a seed has a different tree on a server. */
export type Host = 'process' | 'server';

/** The position of an action in its tree. */
interface Place {
  /** The level of the actor. The task's `run` has level 0. */
  readonly level: number;
  /** The undo of a map leaves its log entries and a row cannot call `map`, so failed work and rows have no map. */
  readonly allowsMap: boolean;
}

export function drawTree(seed: number, host: Host): Tree {
  return new Drawing(seed, host).drawTree();
}

class Drawing {
  private readonly random: Random;
  /** A task that was undone cannot be resumed, so a tree with a budget has no compensation. */
  private readonly hasBudget: boolean;
  private actors = 0;
  private lastId = 0;

  constructor(
    private readonly seed: number,
    private readonly host: Host,
  ) {
    this.random = new Random(seed);
    this.hasBudget = host === 'server' && this.happens(0.3);
  }

  drawTree(): Tree {
    const place = { level: 0, allowsMap: true };
    const actions = [this.drawCall(place), ...this.repeat(0, 2, () => this.drawTaskAction(place))];
    const turns = countTurns(actions);
    const budget = this.hasBudget && turns > 1 && { budget: this.drawInteger(1, turns - 1) };
    return { seed: this.seed, actions, ...budget };
  }

  private drawTaskAction(place: Place): Action {
    if (this.host === 'server' && this.happens(0.2)) return this.drawVote();
    if (place.allowsMap && this.happens(0.25)) {
      const drawRow = () => this.repeat(1, 2, () => this.drawCall({ level: DEPTH - 2, allowsMap: false }));
      return { kind: 'map', rows: this.repeat(1, 2, drawRow) };
    }
    if (this.happens(0.7)) return this.drawCall(place);
    const branches = [this.repeat(1, 2, () => this.drawCall(place)), [this.drawCall(place)]];
    return { kind: 'parallel', branches };
  }

  private drawVote(): Vote {
    const voters = [this.nextId(), this.nextId()];
    return { kind: 'vote', voters, ...(this.happens(0.5) && { arbiter: this.nextId() }) };
  }

  private drawCall({ level, allowsMap }: Place): Call {
    const role = this.drawRole(level + 1);
    const isReplaced = role === 'trainee' || role === 'lead';
    const fails = isReplaced || (role !== 'task' && this.happens(0.2));
    const place = { level: level + 1, allowsMap: allowsMap && !fails };
    const actor = this.drawActor(role, place, fails);
    if (!isReplaced) return { kind: 'call', actor };
    return { kind: 'call', actor: { ...actor, replacement: this.drawReplacement(actor, place) } };
  }

  private drawRole(level: number): Role {
    if (this.hasRoom(level) && this.happens(0.12)) return 'task';
    if (this.happens(0.2)) return this.random.oneOf(['trainee', 'lead', 'lead']);
    if (!this.hasBudget && this.happens(0.15)) return 'booker';
    return this.random.oneOf(['code', 'model']);
  }

  private drawActor(role: Role, place: Place, fails: boolean): Actor {
    this.actors += 1;
    const id = this.nextId();
    if (role === 'task') return { id, role, actions: this.repeat(1, 2, () => this.drawTaskAction(place)) };
    const actions = this.repeat(1, 4, () => this.drawAgentAction(role, place));
    if (this.happens(0.2))
      actions.splice(this.drawInteger(1, actions.length), 0, { kind: 'stumble', id: this.nextId() });
    if (fails) return { id, role, actions, fails };
    if (isModel(role) && this.happens(0.25)) {
      const actor = this.drawActor(role === 'model' ? 'deputy' : 'model', place, false);
      actions.push({ kind: 'handoff', actor });
    }
    return { id, role, actions };
  }

  private drawAgentAction(role: Role, place: Place): Action {
    // A code agent that has called others is not replaced.
    const mayCall = role !== 'trainee' && this.hasRoom(place.level);
    if (!mayCall || this.happens(0.55)) return this.drawChange(role);
    if (this.happens(0.6)) return this.drawCall(place);
    const branches: Action[][] = [[this.drawCall(place)], [this.drawCall(place)]];
    // The changes of one agent must not overlap, because each reads before it writes.
    if (this.happens(0.4)) {
      const change = this.drawChange(role);
      // A replacement may repeat the whole answer of a lead, and would run a read tool again.
      if (role === 'lead') branches.push([{ ...change, way: 'writeTool' }]);
      else if (isModel(role)) branches.push([change]);
      else branches[0]?.push(change);
    }
    return { kind: 'parallel', branches };
  }

  private drawChange(role: Role): Change {
    const operation = this.happens(0.75) ? 'set' : 'delete';
    return {
      kind: 'change',
      id: this.nextId(),
      operation,
      key: this.random.oneOf(KEYS),
      way: this.drawWay(role),
    };
  }

  private drawWay(role: Role): Change['way'] {
    if (!isModel(role)) return this.random.oneOf(['act', 'act', 'act', 'once', 'calls.run']);
    if (!this.hasBudget && this.happens(0.2)) return 'undoableTool';
    return this.random.oneOf(['readTool', 'writeTool']);
  }

  /** A replacement repeats the first calls of its predecessor. Any other write or delegate would ask a person. */
  private drawReplacement(failed: Actor, place: Place): Actor {
    const id = this.nextId();
    if (failed.role === 'trainee')
      return { id, role: 'expert', actions: this.repeat(1, 3, () => this.drawAgentAction('expert', place)) };
    const drawNotes = () =>
      this.repeat(0, 1, (): Change => ({ ...this.drawChange('deputy'), way: 'readTool' }));
    const reusable = listReusable(failed.actions);
    const reused = reusable.slice(0, this.happens(0.7) ? undefined : this.drawInteger(0, reusable.length));
    return {
      id,
      role: 'deputy',
      actions: [...reused.flatMap((one) => [...drawNotes(), one]), ...drawNotes()],
    };
  }

  private hasRoom(level: number): boolean {
    return level < DEPTH && this.actors < ACTORS;
  }

  private nextId(): number {
    this.lastId += 1;
    return this.lastId;
  }

  private happens(probability: number): boolean {
    return this.random.between(0, 1) < probability;
  }

  private drawInteger(minimum: number, maximum: number): number {
    return Math.floor(this.random.between(minimum, maximum + 1));
  }

  private repeat<Value>(minimum: number, maximum: number, draw: () => Value): Value[] {
    return Array.from({ length: this.drawInteger(minimum, maximum) }, draw);
  }
}

/** Returns the write tools and calls of a model, up to the first one with work that fails or is undone. */
function listReusable(actions: readonly Action[]): Action[] {
  const writes = actions.filter(
    (action) => action.kind !== 'stumble' && !(action.kind === 'change' && action.way === 'readTool'),
  );
  const isLost = (action: Action) => isUndoable(action) || (action.kind === 'call' && action.actor.fails);
  const end = writes.findIndex((action) => listActions([action]).some(isLost));
  return end === -1 ? writes : writes.slice(0, end);
}

/** Returns about the number of model calls. */
function countTurns(actions: readonly Action[]): number {
  return listActions(actions)
    .flatMap((action) => ('actor' in action && isModel(action.actor.role) ? [action.actor] : []))
    .reduce((sum, actor) => sum + actor.actions.length + 1, 0);
}
