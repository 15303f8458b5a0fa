/** Keeps a batch from repeating the writes of equal rows. The client finds these rows, but does not know the agents. */
import type { AnyAgent } from '../../../activities/define-agent';
import { CadreError } from '../../../core/errors/failures';
import type { RepeatedRow } from '../core/batch';
import { mayWrite } from './refuse-writes';

/** Throws TaskExists if the agent that has run the equal row may write. */
export function refuseRepeatedWrite(row: RepeatedRow, team: readonly AnyAgent[]): void {
  const { batch, place, agent } = row;
  if (!mayWrite(team, agent)) return;
  const writer = agent === undefined ? 'the task' : `its agent "${agent}"`;
  const problem = `The batch ${batch} has a row that equals ${place}, and ${writer} may write`;
  throw new CadreError('TaskExists', `${problem}. ${formatAdvice(row)}`);
}

function formatAdvice({ batch, isUndone, isContinued }: RepeatedRow): string {
  const newBatch = 'To run all rows, pass a new --id';
  if (isUndone)
    return `That batch was undone, so check which of its effects remain. ${newBatch} (\`id\` in code)`;
  if (isContinued)
    return 'Remove the rows that it has run, and repeat the command. To run them again, put them in a new batch with its own --id (`id` in code)';
  return `To run only new and corrected rows, add --update --id ${batch}. ${newBatch} (\`update\` and \`id\` in code)`;
}
