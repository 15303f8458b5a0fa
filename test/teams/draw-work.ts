/** Draws small teams whose writes fail, are repeated and share an answer. Their models always claim success. */
import { Random } from '../support/random';
import { findMember } from './cast';
import { removeFaults } from './remove-faults';
import { type Call, type Move, type Script, type Team, type Write, isWrite } from './team';

const LEADS = ['traveller', 'traveller', 'traveller', 'expert', 'treasurer'];
const FAULTS = ['rejected', 'rejected', 'rejected once', 'reply lost once'] as const;

/** Every fifth team has no fault. A kill also hits the teams that run at the same time. */
export function drawWorkTeam(seed: number): Team {
  const random = new Random(seed);
  const call = new WorkDraw(random).call(LEADS[Math.floor(seed / 2) % LEADS.length] as string);
  const team: Team = { seed, script: { rounds: [[{ ...call, isCaught: true }]], ending: 'answers' } };
  const kill = seed % 25 === 12 && { killAt: Math.floor(random.between(2, 5)) };
  return { ...(seed % 5 === 0 ? removeFaults(team) : team), ...kill };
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

  private script(agent: string, earlier: readonly Move[]): Script {
    const { handoffs } = findMember(agent);
    const rounds: Move[][] = [];
    for (let left = this.random.oneOf(agent === 'mailer' ? [1] : [1, 2, 2, 3]); left > 0; left -= 1) {
      const before = [...earlier, ...rounds.flat()];
      const isReaction = before.length > 0 && this.chance(0.7);
      rounds.push(isReaction ? this.react(rounds.at(-1) ?? before, before) : this.round(agent));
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

  /** Repeats the last answer or any earlier call, or makes up for the calls that fail. */
  private react(last: readonly Move[], all: readonly Move[]): Move[] {
    const kind = this.random.oneOf(['repeat', 'repeat one', 'make up', 'make up'] as const);
    if (kind === 'repeat one') return [this.random.oneOf(all)];
    const first = last.findIndex(mayFail);
    if (kind === 'repeat' || first < 0) return [...last];
    // The writes after a failed one have not run.
    return last.slice(first).flatMap((move): Move[] => {
      if (!mayFail(move)) return isWrite(move) ? [move] : [];
      const isLost = isWrite(move) && move.fault === 'reply lost once';
      return [isLost ? move : { kind: 'book', id: this.nextId(), replaces: move.id }];
    });
  }

  private write(): Write {
    const fault = this.chance(0.3) && { fault: this.random.oneOf(FAULTS) };
    return { kind: this.random.oneOf(['book', 'mail'] as const), id: this.nextId(), ...fault };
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
