import { Worker } from '@temporalio/worker';
import { createLeaderActivities } from '../../src/activities/election';
import type { AnyAgent } from '../../src/activities/define-agent';
import { LEADER_WORK, type LeaderWork, leaderQueue } from '../../src/core/naming/names';
import type { ServerCadre } from './server-cadre';

/** Attempt of an activity that a task requests from its leader. */
export interface AskedWork {
  readonly work: LeaderWork;
  /** Highest term that the task has seen. */
  readonly seen: number;
  /** Does the work like a normal leader in the given term. */
  readonly normally: (term: number) => Promise<object>;
}

export interface LeaderScript {
  /** Returns the agents that the leader currently knows. */
  readonly agents: () => readonly AnyAgent[];
  /** Returns the number of pollers of a queue. Default: one each. */
  readonly pollers?: (queue: string) => number;
  /** Answers a request to the leader. The task gets the returned value or the thrown error. */
  readonly answer: (asked: AskedWork) => Promise<unknown>;
}

/**
 * Serves the leader's queue of a team that has no leader, with the answers of a script. Returns a function
 * that stops it. Call that function before the `close` of the team.
 */
export async function scriptLeader(
  { client, connection }: ServerCadre,
  { agents, pollers = () => 1, answer }: LeaderScript,
): Promise<() => Promise<void>> {
  const activitiesOf = (term: number) =>
    createLeaderActivities({
      cadre: client.cadre,
      agents: agents(),
      artifacts: client.artifacts,
      queueStatus: async (queue) => ({ pollers: pollers(queue) }),
      term: () => ({ term, held: () => true, over: new AbortController().signal }),
    });
  const activity = (work: LeaderWork) => (envelope: { term: number }, request: object) => {
    const normally = (term: number): Promise<object> => {
      const normal = activitiesOf(term)[work] as (of: object, request: object) => Promise<object>;
      return normal(envelope, request);
    };
    return answer({ work, seen: envelope.term, normally });
  };
  const worker = await Worker.create({
    connection,
    taskQueue: leaderQueue(client.cadre),
    activities: Object.fromEntries(LEADER_WORK.map((work) => [work, activity(work)])),
  });
  const running = worker.run();
  return async () => {
    worker.shutdown();
    await running;
  };
}
