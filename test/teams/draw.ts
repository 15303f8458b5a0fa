/** Draws a team from a seed. */
import { Random } from '../support/random';
import { AIMS, RULED_AIMS, SECOND_TRIES, handOn } from './aims';
import { VOTERS, findMember, listRanges, listReplacements } from './cast';
import {
  type Call,
  type Ending,
  type Move,
  type Script,
  type Team,
  type Vote,
  isCall,
  listMoves,
  nameCallee,
} from './team';

/** A silent delegate returns no receipt, so the results of two equal calls could not be told apart. */
function mayEndSilently(move: Move): boolean {
  return isCall(move) && Object.values(move.scripts).some(({ ending }) => ending === 'silent');
}

/** The limit of a team's random moves. Half of the seeds after 20 may have four times as many. */
const QUORUMS = [undefined, 'unanimous', undefined, 'majority'] as const;
const MOVES_MAXIMUM = 10;

/** Rare features follow the seed's number, so that any 20 seeds in a row have them all. */
export function drawTeam(seed: number, mayKill: boolean): Team {
  // Knowledge costs much CPU time.
  const draw = new Draw(new Random(seed), seed % 5 === 1, seed > 20 && seed % 3 === 0);
  const isLarge = seed > 20 && seed % 2 === 1;
  let rounds = draw.run();
  while (listMoves({ rounds }).length > (isLarge ? 4 : 1) * MOVES_MAXIMUM) rounds = draw.run();
  const aim = AIMS[(seed - 1) % 20];
  if (aim !== undefined) rounds.unshift([{ ...aim, isCaught: true }]);
  if (seed % 5 === 0)
    rounds.splice(draw.count(0, rounds.length), 0, [draw.vote(QUORUMS[(seed / 5) % QUORUMS.length])]);
  const tight = (seed % 20 === 12 || seed % 20 === 18) && { budget: draw.count(1, 3) };
  // A vote aborts calls, whose reservations only a budget shows.
  const budget = seed % 5 === 0 ? { budget: 10_000 } : tight;
  const kill = mayKill && seed % 13 === 0 && { killAt: draw.count(2, 10) };
  const ending = seed % 20 === 8 || seed % 20 === 17 ? 'fails' : 'answers';
  // A tight budget would end the task in this call.
  if (!tight) rounds.splice(seed % 2, 0, ...drawRuledRounds(seed, draw));
  if (!tight) rounds.unshift(...drawSecondTry(seed, draw));
  return { seed, script: { rounds, ending }, ...budget, ...kill };
}

/** Returns the calls of agents with rules. To keep CI short, the first 20 seeds get only fixed ones. */
function drawRuledRounds(seed: number, draw: Draw): Move[][] {
  const aim = RULED_AIMS[(seed - 1) % 40];
  if (aim !== undefined) return [[{ ...aim, isCaught: true }]];
  return seed > 20 ? [[draw.ruledRun()]] : [];
}

/** The first 20 seeds get only fixed rounds here too. */
function drawSecondTry(seed: number, draw: Draw): Move[][] {
  const rounds = SECOND_TRIES[seed % 40] ?? (seed > 20 ? draw.secondTry() : []);
  return rounds.map((round) => round.map((call) => ({ ...call, isCaught: true })));
}

/** Models that return text, and do not hand off. */
const RACERS = ['expert', 'clerk', 'manager'];

const LOSERS = [undefined, 'ignored', 'aborted'] as const;

const RULED = ['booker', 'guide', 'payer', 'buyer', 'planner', 'planner', 'auditor', 'sales'];

const CALLED_BY_RUN = [
  'lead',
  'lead',
  'lead',
  'manager',
  'manager',
  'broker',
  'desk',
  'clerk',
  'legal',
  'north',
  'poster',
];

class Draw {
  private ids = 0;
  private handoffs = 0;

  constructor(
    private readonly random: Random,
    private takesNotes: boolean,
    private readonly hasFailingUndos: boolean,
  ) {}

  chance(share: number): boolean {
    return this.random.between(0, 1) < share;
  }

  count(minimum: number, maximum: number): number {
    return Math.floor(this.random.between(minimum, maximum + 1));
  }

  run(): Move[][] {
    const rounds: Move[][] = [this.calls(CALLED_BY_RUN, true)];
    if (this.chance(0.25)) rounds.push(this.calls(CALLED_BY_RUN, true));
    return rounds;
  }

  ruledRun(): Call {
    this.handoffs = 0;
    return { ...this.call(this.random.oneOf(RULED)), ...(this.chance(0.85) && { isCaught: true }) };
  }

  /** Returns rounds of `run` with a race, or with a failure after which `run` or a lead tries again. */
  secondTry(): Call[][] {
    const kind = this.random.oneOf(['run', 'lead', 'lead', 'chain', 'race'] as const);
    if (kind === 'run') return this.tries(['expert', 'clerk', 'north', 'broker', 'manager']);
    if (kind === 'race') return [this.race()];
    if (kind === 'chain') {
      const script = handOn(this.count(3, 12), this.random.oneOf(['fails', 'answers']));
      return [[this.callWith('desk', script)], [this.call('expert')]];
    }
    const lead = this.random.oneOf(['mentor', 'mentor', 'chief', 'chief', 'manager', 'broker']);
    const tries = this.tries(Object.keys(findMember(lead).delegates ?? {}));
    const rounds = this.chance(0.2) ? [tries.flat()] : tries;
    return [[this.callWith(lead, { rounds, ending: this.ending(lead, 0.2) })]];
  }

  /** Returns a call that fails with all its replacements, and then further calls, mostly of the same agent. */
  private tries(agents: readonly string[]): Call[][] {
    const agent = this.random.oneOf(agents);
    const scripts = [agent, ...listReplacements(agent)].map((one) => [one, this.script(one, 1)]);
    const failing: Call = { kind: 'call', id: this.nextId(), agent, scripts: Object.fromEntries(scripts) };
    const later = this.repeat(1, 2, () => this.call(this.chance(0.7) ? agent : this.random.oneOf(agents)));
    return [failing, ...later].map((call) => [{ ...call, isCaught: true }]);
  }

  private race(): Call[] {
    // Notes alone would not show whether a loser has completed.
    this.takesNotes = false;
    const losers = LOSERS[this.ids % LOSERS.length];
    return this.repeat(2, 3, () => ({
      ...this.call(this.random.oneOf(RACERS)),
      races: true,
      ...(losers && { losers }),
    }));
  }

  private callWith(agent: string, script: Script): Call {
    return { kind: 'call', id: this.nextId(), agent, scripts: { [agent]: script } };
  }

  private repeat<Item>(minimum: number, maximum: number, make: () => Item): Item[] {
    return Array.from({ length: this.count(minimum, maximum) }, make);
  }

  private nextId(): string {
    this.ids += 1;
    return `m${this.ids}`;
  }

  vote(quorum: Vote['quorum']): Vote {
    const ballots = VOTERS.map((voter) => [
      voter,
      this.random.oneOf(['ship', 'ship', 'wait', 'Wait.', 'fails']),
    ]);
    return {
      kind: 'vote',
      id: this.nextId(),
      ballots: Object.fromEntries(ballots),
      ...(quorum && { quorum }),
    };
  }

  private calls(agents: readonly string[], isFromCode: boolean): Call[] {
    return Array.from({ length: this.chance(this.takesNotes ? 0.7 : 0.25) ? 2 : 1 }, () => ({
      ...this.call(this.random.oneOf(agents)),
      ...(isFromCode && this.chance(0.85) && { isCaught: true as const }),
    }));
  }

  /** A replacement gets a script only if the agent before it may fail. */
  private call(agent: string): Call {
    if (findMember(agent).calls) return this.ruledCall(agent);
    const id = this.nextId();
    let last = this.script(agent, 0.5);
    const scripts = { [agent]: last };
    for (const other of listReplacements(agent)) {
      if (!['fails', 'outage', 'silent'].includes(last.ending) && agent !== 'express') break;
      last = this.scriptAfter(other, last);
      scripts[other] = last;
    }
    return { kind: 'call', id, agent, scripts };
  }

  /** A rule can fail any script, so each replacement gets one. */
  private ruledCall(agent: string): Call {
    const first = this.ruledScript(agent, agent, []);
    const others = listReplacements(agent).map((one) => [
      one,
      this.ruledScript(one, agent, first.rounds.flat()),
    ]);
    return {
      kind: 'call',
      id: this.nextId(),
      agent,
      scripts: { [agent]: first, ...Object.fromEntries(others) },
    };
  }

  /** Skips and repeats the calls that the rule asks for. `earlier`: the moves of the replaced agent. */
  private ruledScript(agent: string, called: string, earlier: readonly Move[]): Script {
    const { delegates = {}, handoffs } = findMember(agent);
    const names = listRanges(agent, called).flatMap(({ name, min }) =>
      Array.from({ length: Math.max(0, min + this.random.oneOf([-1, 0, 0, 0, 1, 1, 2])) }, () => name),
    );
    names.push(
      ...this.repeat(0, 2, () => this.random.oneOf(['mail', 'mail', 'book', ...Object.keys(delegates)])),
    );
    const rounds: Move[][] = [];
    while (names.length > 0) {
      const [name = ''] = names.splice(this.count(0, names.length - 1), 1);
      this.append(rounds, this.ruledMove(name, [...earlier, ...rounds.flat()]));
    }
    if (handoffs && this.handoffs < 3 && this.chance(0.85)) {
      this.handoffs += 1;
      const handoff: Call = { ...this.call(this.random.oneOf(handoffs)), kind: 'handoff' };
      // Only `sales` has a `min`, so only its handoff can come too early.
      if (agent === 'sales' && this.chance(0.5)) rounds[0]?.push(handoff);
      rounds.push([handoff]);
    }
    for (const id of this.repeat(0, this.chance(0.5) ? 2 : 0, () => this.nextId()))
      rounds.splice(this.count(0, rounds.length), 0, [{ kind: 'answer', id }]);
    const ending = this.ending(agent, agent === called && !handoffs ? 0.35 : 0.1);
    return { rounds, ending: ending === 'misfits' ? 'answers' : ending };
  }

  /** Adds a move to the last round, or as a new round. */
  private append(rounds: Move[][], move: Move): void {
    if (rounds.length === 0 || this.chance(0.5)) rounds.push([]);
    rounds.at(-1)?.push(move);
  }

  private ruledMove(name: string, earlier: readonly Move[]): Move {
    const same = earlier.filter((move) => nameCallee(move) === name && !mayEndSilently(move));
    if (same.length > 0 && this.chance(0.4)) return this.random.oneOf(same);
    if (name === 'book' || name === 'mail')
      return { kind: name, id: this.nextId(), ...(this.chance(0.1) && { losesReply: true }) };
    return { ...this.call(name), ...(name === 'clerk' && this.chance(0.25) && { scripts: {} }) };
  }

  private script(agent: string, failures: number): Script {
    const { kind, books, handoffs } = findMember(agent);
    const rounds = this.repeat(1, 2, () => this.round(agent)).filter((round) => round.length > 0);
    if (books) rounds.unshift([{ kind: 'book', id: this.nextId() }]);
    const repeatable = rounds.filter((round) => !round.some(mayEndSilently));
    if (kind === 'model' && repeatable.length > 0 && this.chance(0.2))
      rounds.push(this.random.oneOf(repeatable));
    if (handoffs && this.handoffs < 2 && this.chance(0.8)) {
      this.handoffs += 1;
      rounds.push([{ ...this.call(this.random.oneOf(handoffs)), kind: 'handoff' }]);
    }
    const undo = this.hasFailingUndos && this.chance(0.3) && { undoIsRetried: 'soon' as const };
    return { rounds, ending: this.ending(agent, failures), ...undo };
  }

  /** A replacement repeats some rounds of the failed agent exactly, and words others differently. */
  private scriptAfter(agent: string, failed: Script): Script {
    const rounds = failed.rounds.flatMap((round) => {
      if (round.every(({ kind }) => kind === 'book') || this.chance(0.55)) return [round];
      return this.chance(0.7) ? [round.map((move) => this.reword(move))] : [];
    });
    if (this.chance(0.3)) rounds.push(this.round(agent));
    return { rounds: rounds.filter((round) => round.length > 0), ending: this.ending(agent, 0.2) };
  }

  private reword(move: Move): Move {
    return isCall(move) ? { ...move, ...this.call(move.agent) } : { ...move, id: this.nextId() };
  }

  private round(agent: string): Move[] {
    const { kind, books, delegates } = findMember(agent);
    if (delegates && this.chance(0.7)) {
      // Only a model can fall silent or be cut off, so models are called more often.
      const agents = Object.keys(delegates).flatMap((one) =>
        findMember(one).kind === 'model' ? [one, one] : one,
      );
      return this.calls(agents, kind === 'code');
    }
    const notes: Move[] = this.takesNotes && this.chance(0.7) ? [{ kind: 'note', id: this.nextId() }] : [];
    if (kind === 'model') return [...this.repeat(1, 2, () => this.toolCall()), ...notes];
    return books || notes.length > 0 ? notes : [{ kind: 'mail', id: this.nextId() }];
  }

  private toolCall(): Move {
    const kind = this.random.oneOf(['book', 'book', 'mail', 'mail', 'mail', 'misspell'] as const);
    const id = this.nextId();
    if (kind === 'misspell') return { kind, id };
    return { kind, id, ...(this.chance(0.2) && { losesReply: true as const }) };
  }

  private ending(agent: string, failures: number): Ending {
    const { kind, output, fallback } = findMember(agent);
    if (this.chance(failures)) return fallback === undefined ? 'fails' : 'outage';
    if (output !== undefined && this.chance(0.2)) return 'misfits';
    if (kind === 'model' && this.chance(0.4)) return this.random.oneOf(['loops', 'silent']);
    return this.chance(0.1) ? 'stumbles' : 'answers';
  }
}
