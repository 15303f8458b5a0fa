/** Draws small teams whose writes fail, are repeated and share an answer. Their models always claim success. */
import { Random } from '../support/random';
import { WORK_AIMS } from './aims';
import { findMember } from './cast';
import { removeFaults } from './remove-faults';
import { type Call, type Move, type Script, type Team, type Write, isCall, isWrite } from './team';

const LEADS = ['traveller', 'traveller', 'traveller', 'expert', 'treasurer'];
const FAULTS = ['rejected', 'rejected', 'rejected once', 'reply lost once', 'reply lost once'] as const;
const FORMS = ['error', 'timeout', 'timeout', 'result'] as const;

/** Every fifth team has no fault. A kill also hits the teams that run at the same time. */
export function drawWorkTeam(seed: number): Team {
  const random = new Random(seed);
  const draw = new WorkDraw(random);
  const isRace = seed % 15 === 10 || seed % 15 === 14;
  const calls = isRace
    ? draw.race(seed % 2 === 0 ? 'ignored' : 'aborted')
    : [WORK_AIMS[seed] ?? draw.call(LEADS[Math.floor(seed / 2) % LEADS.length] as string)];
  const team: Team = {
    seed,
    script: { rounds: [calls.map((call) => ({ ...call, isCaught: true }))], ending: 'answers' },
    ...(seed % 4 === 3 && { agrees: true }),
    ...(seed % 2 === 0 && { saysAlways: true }),
  };
  const kill = seed % 25 === 12 && { killAt: Math.floor(random.between(2, 5)) };
  const fork = !isRace &&
    seed % 6 === 3 && { fork: seed % 12 === 9 ? ('open' as const) : random.between(0, 1) };
  return { ...(seed % 5 === 0 ? removeFaults(team) : team), ...kill, ...fork };
}

class WorkDraw {
  private ids = 0;
  private handoffs = 0;

  constructor(private readonly random: Random) {}

  /** `earlier`: the writes of the conversation before a handoff. */
  call(agent: string, earlier: readonly Move[] = []): Call {
    const id = this.nextId();
    const isCode = findMember(agent).kind === 'code';
    const script: Script = isCode
      ? { rounds: [[{ kind: 'book', id: this.nextId() }]], ending: 'answers' }
      : this.script(agent, earlier);
    return { kind: 'call', id, agent, scripts: { [agent]: script } };
  }

  race(losers: NonNullable<Call['losers']>): Call[] {
    return [this.call('expert'), this.call('expert')].map((call) => ({ ...call, races: true, losers }));
  }

  private script(agent: string, earlier: readonly Move[]): Script {
    const { handoffs } = findMember(agent);
    const rounds: Move[][] = [];
    for (let left = this.random.oneOf(agent === 'mailer' ? [1] : [1, 2, 2, 3]); left > 0; left -= 1) {
      const before = [...earlier, ...rounds.flat()].filter(({ kind }) => kind !== 'answer');
      const isReaction = before.length > 0 && this.chance(0.7);
      const last = rounds.at(-1) ?? before;
      // The reaction then runs only if the answer goes back.
      if (isReaction && rounds.length > 0 && last.some(mayFail) && this.chance(0.2))
        rounds.push([{ kind: 'answer', id: this.nextId() }]);
      rounds.push(isReaction ? this.react(last, before) : this.round(agent));
    }
    if (handoffs === undefined || this.handoffs >= 2 || !this.chance(0.3))
      return { rounds, ending: this.chance(0.06) ? 'loops' : 'answers' };
    this.handoffs += 1;
    const handoff = this.call(this.random.oneOf(handoffs), [...earlier, ...rounds.flat()].filter(isWrite));
    return { rounds: [...rounds, [{ ...handoff, kind: 'handoff' }]], ending: 'answers' };
  }

  private round(agent: string): Move[] {
    const delegates = agent === 'mailer' ? [] : Object.keys(findMember(agent).delegates ?? {});
    return Array.from({ length: this.random.oneOf([1, 2, 2, 3]) }, () =>
      delegates.length > 0 && this.chance(0.3) ? this.call(this.random.oneOf(delegates)) : this.write(),
    );
  }

  /** Repeats the last answer or any earlier call, or makes up for the calls that fail, rewords them or looks them up. */
  private react(last: readonly Move[], all: readonly Move[]): Move[] {
    const kind = this.random.oneOf([
      'repeat',
      'repeat one',
      'make up',
      'make up',
      'reword',
      'reword',
      'look',
    ] as const);
    if (kind === 'repeat one') return [this.random.oneOf(all)];
    const first = last.findIndex(mayFail);
    if (kind === 'repeat' || first < 0) return [...last];
    if (kind === 'look') return [{ kind, id: this.nextId() }];
    // The writes after a failed one have not run.
    return last.slice(first).flatMap((move): Move[] => {
      if (!mayFail(move)) return isWrite(move) ? [move] : [];
      const isLost = isWrite(move) && move.fault === 'reply lost once';
      // After an ordinary error or a result, Cadre takes another input for other work.
      if (kind === 'reword' && (!isLost || move.failsWith === 'timeout')) return [this.reword(move)];
      return [isLost ? move : { kind: 'book', id: this.nextId(), replaces: move.id }];
    });
  }

  /** A reworded delegate makes the same writes again. */
  private reword(move: Move): Move {
    const reworded = { id: this.nextId(), replaces: move.id, isReworded: true } as const;
    return isCall(move)
      ? { ...move, ...reworded }
      : { kind: move.kind === 'mail' ? 'mail' : 'book', ...reworded };
  }

  private write(): Write {
    const write = { kind: this.random.oneOf(['book', 'mail'] as const), id: this.nextId() };
    if (!this.chance(0.35)) return write;
    const fault = this.random.oneOf(FAULTS);
    const failsWith = this.random.oneOf(FORMS);
    // A booking that only reports its failure is not undone, and the rules expect that of each failed one.
    const staysBooked = write.kind === 'book' && fault === 'reply lost once' && failsWith === 'result';
    return { ...write, fault, ...(failsWith !== 'error' && !staysBooked && { failsWith }) };
  }

  private chance(share: number): boolean {
    return this.random.between(0, 1) < share;
  }

  private nextId(): string {
    this.ids += 1;
    return `w${this.ids}`;
  }
}

function mayFail(move: Move): boolean {
  if (isWrite(move)) return move.fault !== undefined;
  return 'scripts' in move && Object.values(move.scripts).some(({ rounds }) => rounds.flat().some(mayFail));
}
