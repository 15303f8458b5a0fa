/** Draws how a team uses its board. No choice comes from the stream of `draw.ts`, so each seed keeps its other moves. */
import { digest } from '../../src/util/digest';
import { Random } from '../support/random';
import { type Call, JUST_ANSWERS, type Move, type Team, isRacer } from './team';

/** A model that sees the note of {@link RUMOUR}, and makes further calls after its withdrawal. */
export const WATCH: Call = {
  kind: 'call',
  id: 'watch',
  agent: 'scout',
  scripts: {
    scout: {
      rounds: [
        ...['north', 'east', 'south'].map((id): Move[] => [{ kind: 'look', id }]),
        [{ kind: 'mail', id: 'report', verdict: 'yes' }],
      ],
      ending: 'answers',
    },
  },
};

/** Code that posts, and fails when {@link WATCH} has seen its note. */
export const RUMOUR: Call = {
  kind: 'call',
  id: 'rumour',
  agent: 'poster',
  scripts: { poster: { rounds: [], ending: 'fails' }, courier: JUST_ANSWERS },
};

/** To keep CI short, only five of the first 20 seeds use the board. Five of seven later ones do. */
export function addBoard(team: Team, mayKill: boolean): Team {
  const { seed, script, budget = Infinity } = team;
  if (seed > 20 ? seed % 7 < 2 : seed % 4 !== 1) return team;
  const random = new Random(hash(`board ${seed}`));
  const board = mayKill && seed % 11 === 0 ? { killAt: Math.floor(random.between(2, 20)) } : {};
  // Further model calls would use up a tight budget.
  if (budget < 100) return { ...team, board };
  const rounds = script.rounds.map((round, index) =>
    seed > 20 && !round.some(isRacer) && random.oneOf([true, false])
      ? [...round, drawScout(random, `scout${index}`)]
      : round,
  );
  // Only the first round has trusted inputs, so that the note alone makes the mail ask.
  const [first = []] = rounds;
  if (seed % 10 === 1 && !first.some(isRacer)) rounds[0] = [...first, WATCH, RUMOUR];
  return { ...team, board, script: { ...script, rounds } };
}

/** Returns a model that reads and writes while the other calls of its round run. */
function drawScout(random: Random, id: string): Call {
  const rounds = Array.from({ length: random.oneOf([2, 4, 6]) }, (_, index): Move[] => [
    { kind: random.oneOf(['look', 'look', 'mail'] as const), id: `${id}-${index}` },
  ]);
  return { kind: 'call', id, agent: 'scout', scripts: { scout: { rounds, ending: 'answers' } } };
}

/** The choice depends only on the seed and the place, so that a retry and a smaller team get the same one. */
export function drawUse(seed: number, place: string): { readonly posts: boolean; readonly reads: boolean } {
  const random = new Random(hash(`${seed} ${place}`));
  return { posts: random.between(0, 1) < 0.5, reads: random.between(0, 1) < 0.4 };
}

function hash(text: string): number {
  return Buffer.from(digest(text, 8)).reduce((sum, byte) => (sum * 31 + byte) | 0, 0);
}
