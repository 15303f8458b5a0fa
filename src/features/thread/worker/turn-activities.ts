/** The local activities of a thread's workflow. Both are safe to repeat. */
import { BEGIN_TURN_ACTIVITY, END_TURN_ACTIVITY } from '../../../core/names';
import type { BeginTurn, EndTurn } from '../../../core/thread/turn';
import { beginTurn } from './begin-turn';
import type { TurnDependencies } from './dependencies';
import { endTurn } from './end-turn';

export function turnActivities(dependencies: TurnDependencies): {
  [BEGIN_TURN_ACTIVITY]: BeginTurn;
  [END_TURN_ACTIVITY]: EndTurn;
} {
  return {
    [BEGIN_TURN_ACTIVITY]: (request) => beginTurn(request, dependencies),
    [END_TURN_ACTIVITY]: (turn) => endTurn(turn, dependencies),
  };
}
