import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type TimelineCall, buildTimeline } from '../../core/timeline/build-timeline';
import type { TimelineSpan } from '../../core/timeline/span';
import { mapConcurrently } from '../../util/map-concurrently';
import type { StepCall } from './step-calls';
import { agentOf, stepState } from '../../core/event-log/state';

const STEPS_AT_ONCE = 8;

interface Run {
  readonly step: string;
  readonly agent: string;
}

/** Reads the calls of each agent that has run a step, and returns the timeline. */
export async function readTimeline(
  events: readonly LoggedTaskEvent[],
  readCalls: (step: string, options: { readonly agent: string }) => Promise<StepCall[]>,
): Promise<TimelineSpan> {
  const runs = new Map<string, Run>();
  for (const run of events.flatMap(runsIn)) runs.set(`${run.agent} ${run.step}`, run);
  const calls = await mapConcurrently([...runs.values()], STEPS_AT_ONCE, async ({ step, agent }) =>
    (await readCalls(step, { agent }))
      .filter(isShown)
      .map((call): TimelineCall => ({ ...call, step, agent })),
  );
  return buildTimeline(events, calls.flat());
}

function runsIn(event: LoggedTaskEvent): Run[] {
  if (event.type === 'stepScheduled') return [event];
  if (event.type !== 'taskResumed') return [];
  const { snapshot } = event;
  return (snapshot.plan?.steps ?? []).flatMap((step) => {
    const agent = agentOf(snapshot, step);
    return agent === undefined || stepState(snapshot, step.id).kind === 'waiting'
      ? []
      : { step: step.id, agent };
  });
}

/**
 * Names of tools with a colon are records of Cadre, such as the result of a `prompt` function. A try that has only asked
 * for an approval appears as that wait.
 */
function isShown({ kind, name, notRun }: StepCall): boolean {
  return kind === 'model' || !(name.includes(':') || notRun);
}
