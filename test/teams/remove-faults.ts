/** Almost every drawn team has a fault, so the rule on needless warnings also gets copies without their faults. */
import { findMember } from './cast';
import { type Move, type Script, type Team, isCall } from './team';

export function removeFaults({ seed, script }: Team): Team {
  const rounds = script.rounds.map((round) => round.filter(canBeFaultless));
  return { seed, script: cleanScript({ ...script, rounds }), isFaultless: true };
}

/** The scripts of agents with `calls` break their rules on purpose, and most votes have a failing voter. */
function canBeFaultless(move: Move): boolean {
  return isCall(move) && findMember(move.agent).calls === undefined;
}

/** `seen`: the ids of the conversation's earlier moves. */
function cleanScript({ rounds }: Script, seen = new Set<string>()): Script {
  const isKept = ({ kind, id }: Move): boolean => {
    if (kind === 'misspell' || kind === 'answer' || seen.has(id)) return false;
    seen.add(id);
    return true;
  };
  const cleaned = rounds.map((round) => round.filter(isKept).map((move) => cleanMove(move, seen)));
  return { rounds: cleaned.filter((round) => round.length > 0), ending: 'answers' };
}

function cleanMove(move: Move, seen: Set<string>): Move {
  const { id } = move;
  if (move.kind === 'mail' || move.kind === 'book') return { kind: move.kind, id, verdict: 'yes' };
  if (!isCall(move)) return move;
  const { kind, agent, isCaught, losers } = move;
  const script = move.scripts[agent];
  const scripts =
    script === undefined ? {} : { [agent]: cleanScript(script, kind === 'handoff' ? seen : undefined) };
  // A race of async functions may ask.
  const race = losers && ({ races: true, losers } as const);
  return { kind, id, agent, scripts, verdict: 'yes', ...(isCaught && { isCaught }), ...race };
}
