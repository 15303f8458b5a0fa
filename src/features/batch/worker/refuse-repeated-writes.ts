/** Keeps a new batch from repeating the writes of equal rows. The client finds these rows, but does not know the agents. */
import type { AnyAgent } from '../../../activities/define-agent';
import { CadreError } from '../../../core/errors/failures';
import type { RepeatedRow } from '../core/batch';
import { mayWrite } from './refuse-writes';

/** Throws TaskExists if the agent that has run the equal row may write. */
export function refuseRepeatedWrite(
  { batch, place, agent, isUndone }: RepeatedRow,
  team: readonly AnyAgent[],
): void {
  if (!mayWrite(team, agent)) return;
  const writer = agent === undefined ? 'the task' : `its agent "${agent}"`;
  const problem = `The batch ${batch} has a row that equals ${place}, and ${writer} may write`;
  const advice = isUndone
    ? 'That batch was undone, so check which of its effects remain'
    : `To run only new and corrected rows, add --update --id ${batch}`;
  throw new CadreError(
    'TaskExists',
    `${problem}. ${advice}. To run all rows, pass a new --id (${isUndone ? '' : '`update` and '}\`id\` in code)`,
  );
}
