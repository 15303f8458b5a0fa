/** Draws the teams for planned stops. */
import { Random } from '../support/random';
import { drawTeam } from './draw';
import type { Call, Ending, Move, Team } from './team';

/** No task reaches this budget, but each model call needs a reservation. */
const WIDE_BUDGET = 10_000;

/** Three of five seeds get a part of their usual team. The others run a long agent in a task, a row of a map or a chat. */
export function drawSlowTeam(seed: number): Team {
  const common = { seed, ...(seed % 2 === 0 && { budget: WIDE_BUDGET }) };
  if (seed % 5 !== 2 && seed % 5 !== 4) return { ...common, ...drawOneRound(seed), pace: 'mixed' };
  const host = (['task', 'map', 'chat'] as const)[Math.floor(seed / 2.5) % 3] ?? 'task';
  const long = call('long', host === 'chat' ? 'concierge' : 'mailer', drawLongWork(new Random(seed)));
  return { ...common, host, pace: 'slow', script: { rounds: [[long]], ending: 'answers' } };
}

/** A whole team with slow calls would take minutes. */
function drawOneRound(seed: number): Team {
  const team = drawTeam(seed, false);
  return { ...team, script: { ...team.script, rounds: [new Random(seed).oneOf(team.script.rounds)] } };
}

/** A booking or a delegate ends an attempt, so only mails in a row keep an agent busy for longer than the grace. */
function drawLongWork(random: Random): Move[][] {
  const rounds = ['a', 'b', 'c', 'd', 'e'].map((name) => listMails(name, random.oneOf([1, 2, 3])));
  const letters = listMails('letter', 3).map((mail) => [mail]);
  const mixed: Move[] = [
    { kind: 'book', id: 'seat' },
    { kind: 'mail', id: 'card' },
    call('post', 'poster', letters),
    call('broken', 'expert', [[{ kind: 'book', id: 'room' }]], 'fails'),
  ];
  return rounds.toSpliced(random.oneOf([0, 1, rounds.length]), 0, mixed);
}

function listMails(name: string, count: number): Move[] {
  return Array.from({ length: count }, (_, index) => ({ kind: 'mail', id: `${name}${index}` }));
}

function call(id: string, agent: string, rounds: Move[][], ending: Ending = 'answers'): Call {
  return { kind: 'call', id, agent, scripts: { [agent]: { rounds, ending } } };
}
