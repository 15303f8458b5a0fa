/** The local activities of a thread's workflow, and of the undo of a turn. All are safe to repeat. */
import { BEGIN_TURN_ACTIVITY, END_TURN_ACTIVITY, TURN_UNDONE_ACTIVITY } from '../../../core/names';
import type { BeginTurn, EndTurn, TurnUndone } from '../../../core/thread/turn';
import { beginTurn } from './begin-turn';
import type { TurnDependencies } from './dependencies';
import { endTurn } from './end-turn';
import { turnUndoneActivity } from './turn-undone';

export function turnActivities(dependencies: TurnDependencies): {
  [BEGIN_TURN_ACTIVITY]: BeginTurn;
  [END_TURN_ACTIVITY]: EndTurn;
  [TURN_UNDONE_ACTIVITY]: TurnUndone;
} {
  return {
    [BEGIN_TURN_ACTIVITY]: (request) => beginTurn(request, dependencies),
    [END_TURN_ACTIVITY]: (turn) => endTurn(turn, dependencies),
    [TURN_UNDONE_ACTIVITY]: turnUndoneActivity(dependencies),
  };
}
