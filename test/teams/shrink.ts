/** Finds the smallest team that still breaks a rule, and prints it. */
import { mapConcurrently } from '../../src/util/map-concurrently';
import type { Outcome } from './outcome';
import { RULES } from './rules';
import type { Stage } from './stage';
import { type Move, type Script, type Team, isCall, listMoves } from './team';

const CANDIDATES_AT_ONCE = 6;

export interface Violation {
  readonly rule: string;
  readonly findings: readonly string[];
  readonly outcome: Outcome;
}

export async function findViolations(outcome: Outcome): Promise<Violation[]> {
  const violations: Violation[] = [];
  for (const [rule, check] of Object.entries(RULES)) {
    const findings = [...new Set(await check(outcome))];
    if (findings.length > 0) violations.push({ rule, findings, outcome });
  }
  return violations;
}

/** Tries the smallest candidates first. Starts no further ones after `deadline`. */
export async function shrink(stage: Stage, violation: Violation, deadline: number): Promise<Violation> {
  const candidates = listSmallerTeams(violation.outcome.team).toSorted((a, b) => measure(a) - measure(b));
  while (candidates.length > 0 && Date.now() < deadline) {
    const teams = candidates.splice(0, CANDIDATES_AT_ONCE);
    const found = await mapConcurrently(teams, teams.length, (team) => stage.play(team).then(findViolations));
    const smaller = found.flat().find(({ rule }) => rule === violation.rule);
    if (smaller !== undefined) return shrink(stage, smaller, deadline);
  }
  return violation;
}

function measure({ script }: Team): number {
  return listMoves(script).length;
}

function listSmallerTeams(team: Team): Team[] {
  const { budget, killAt, ...plain } = team;
  const scripts = [
    // `run` can call a delegate itself.
    ...listMoves(team.script)
      .filter((move) => move.kind === 'call')
      .map((call): Script => ({ rounds: [[call]], ending: 'answers' }))
      .filter((script) => listMoves(script).length < measure(team)),
    ...listSmallerScripts(team.script),
  ];
  const smaller = scripts.map((script) => ({ ...team, script }));
  const { board, ...withoutBoard } = team;
  return [
    ...((budget ?? killAt) === undefined ? [] : [plain]),
    ...(board === undefined ? [] : [withoutBoard]),
    ...(board?.killAt === undefined ? [] : [{ ...team, board: {} }]),
    ...smaller,
  ];
}

function listSmallerScripts(script: Script): Script[] {
  const { rounds, ending, undoIsRetried } = script;
  const smaller: Script[] = rounds.flatMap((round, index) =>
    round.flatMap((move, place) =>
      [round.toSpliced(place, 1), ...listSmallerMoves(move).map((one) => round.with(place, one))].map(
        (moves) => ({
          ...script,
          rounds: rounds.with(index, moves).filter((one) => one.length > 0),
        }),
      ),
    ),
  );
  if (undoIsRetried) smaller.push({ rounds, ending });
  return ending === 'answers' ? smaller : [...smaller, { ...script, ending: 'answers' }];
}

function listSmallerMoves(move: Move): Move[] {
  if (!isCall(move)) return [];
  return Object.entries(move.scripts).flatMap(([agent, script]) => {
    const { [agent]: _dropped, ...others } = move.scripts;
    const variants = listSmallerScripts(script).map((one) => ({ ...others, [agent]: one }));
    return [others, ...variants].map((scripts) => ({ ...move, scripts }));
  });
}

export function formatViolation({ rule, findings, outcome }: Violation): string {
  const { team, failure, ledger, fork } = outcome;
  return [
    `Seed ${team.seed} breaks the rule: ${rule}`,
    ...findings.map((finding) => `- ${finding}`),
    ...formatScript('run', team.script),
    `The task ended with: ${failure ?? 'its result'}`,
    ...ledger.answers.map(({ step, text, answer }) => `${step} asked: ${text} ${answer}`),
    ...ledger.doubts.map(({ actor, text, answer }) => `${actor.step} asked: ${text} ${answer}`),
    ...(fork?.ledger.answers ?? []).map(({ step, text }) => `In the fork, ${step} asked: ${text}`),
    `CADRE_TEST_TEAM='${JSON.stringify(team)}'`,
  ].join('\n');
}

/** Returns one line per move. The moves of a round have the same number. */
function formatScript(agent: string, { rounds, ending, undoIsRetried }: Script): string[] {
  const moves = rounds.flatMap((round, index) =>
    round.flatMap((move) => {
      const { kind, id, ...rest } = move;
      if (!isCall(move)) return [`${index + 1}. ${kind} ${id} ${Object.keys(rest).join(' ')}`];
      const scripts = Object.entries(move.scripts).flatMap(([name, script]) => formatScript(name, script));
      return [
        `${index + 1}. ${kind} ${id} ${move.agent}${move.isCaught ? ', caught' : ''}${move.races ? ', races' : ''}`,
        ...indent(scripts),
      ];
    }),
  );
  return [`${agent} (${ending}${undoIsRetried ? ', and its undos fail' : ''})`, ...indent(moves)];
}

function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
