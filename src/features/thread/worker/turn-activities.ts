/** The local activities of a thread's workflow, and of the undo of a turn. All are safe to repeat. */
import { BEGIN_TURN_ACTIVITY, END_TURN_ACTIVITY, TURN_UNDONE_ACTIVITY } from '../../../core/names';
import { toDeniedFailure } from '../../../core/store-outage';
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
    [BEGIN_TURN_ACTIVITY]: (request) => beginTurn(request, dependencies).catch(rethrow),
    [END_TURN_ACTIVITY]: (turn) => endTurn(turn, dependencies).catch(rethrow),
    [TURN_UNDONE_ACTIVITY]: turnUndoneActivity(dependencies),
  };
}

/** A refused permission ends Temporal's retries, so that the thread can report it. */
function rethrow(error: unknown): never {
  throw toDeniedFailure(error) ?? error;
}
