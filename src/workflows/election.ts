import { setHandler, workflowInfo } from '@temporalio/workflow';
import type { ElectionStart, Resignation } from '../core/election/election';
import { ElectionRun } from './election-run';
import { announceSignal, leaderQuery, resignUpdate } from './messages';

/**
 * Grants the leadership of a cadre, one term after the other, forever. A term is an activity on the
 * candidates' queue: the worker that runs the activity is the leader until it ends. Start one election per
 * cadre, with the workflow id `<cadre>.election`.
 */
export async function election(start?: ElectionStart): Promise<never> {
  const run = new ElectionRun(start, workflowInfo().startTime.getTime());
  setHandler(announceSignal, (announcement) => run.announce(announcement));
  setHandler(resignUpdate, (resignation?: Resignation) => run.resign(resignation), {
    validator: (resignation?: Resignation) => run.requireLeader(resignation),
    description: 'Asks the leader to resign',
  });
  setHandler(leaderQuery, () => run.state, {
    description: 'The leader, its term, and how earlier terms ended',
  });
  return run.execute();
}
