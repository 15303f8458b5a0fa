import type { AggregateOutcome, AggregateRequest } from '../../core/election/leader-requests';
import { AGGREGATE_STEP } from '../../core/naming/names';
import { INLINE_MAXIMUM_BYTES } from '../../core/values/stored';
import { loadAll, store } from '../../storage/stored-values';
import { type LeaderActivity, type LeaderDependencies, leaderActivity } from './leader-activity';

/**
 * Makes the activity that produces the task's result. If the team has an `aggregator`, it makes the result
 * from the outputs of the final steps. Otherwise these outputs are the result.
 */
export function aggregateActivity(
  dependencies: LeaderDependencies,
): LeaderActivity<AggregateRequest, AggregateOutcome> {
  const { artifacts } = dependencies;
  return leaderActivity(
    dependencies,
    'make the result',
    async ({ goal, outputs, final, untrustedSteps = [] }: AggregateRequest, leaderAgents) => {
      if (final === true || !leaderAgents.has('aggregator')) return { by: 'leader' };
      const input = { goal, outputs: await loadAll(artifacts, outputs) };
      const origins = new Map(untrustedSteps.map((step) => [step, `step ${step}`]));
      const { output } = await leaderAgents.ask('aggregator', input, undefined, {
        field: 'outputs',
        origins,
      });
      const stored = await store(
        artifacts,
        output ?? null,
        INLINE_MAXIMUM_BYTES,
        'The output of agent "aggregator"',
      );
      return { by: 'aggregator', outputs: { [AGGREGATE_STEP]: stored } };
    },
  );
}
