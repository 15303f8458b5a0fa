import { AgentProjection } from '../../src/core/crdt/replicas/replica-projection';
import { type AgentState, restoreAgent, snapshotOf } from '../../src/core/crdt/replicas/replica-state';
import type { HistoryFact } from '../../src/core/event-log/history-facts';
import { isRecord } from '../../src/core/values/json';
import { runsOf } from './agent-replicas';

/** State of an agent after a completed workflow task. */
export interface Boundary {
  readonly runId: string;
  /** Id of the event `WorkflowTaskCompleted`. */
  readonly eventId: number;
  /** JSON, because later events change a state in place. */
  readonly state: string;
}

/** Folds `facts` and returns the state after each completed workflow task. */
export function boundariesOf(facts: readonly HistoryFact[]): Boundary[] {
  const projection = new AgentProjection();
  const boundaries: Boundary[] = [];
  for (const fact of facts) {
    projection.next(fact);
    if (fact.kind !== 'workflowTaskCompleted' || projection.state === undefined) continue;
    const state = textOf(snapshotOf(projection.state));
    boundaries.push({ runId: fact.runId, eventId: fact.eventId, state });
  }
  return boundaries;
}

export function stateAt({ state }: Boundary): AgentState {
  return restoreAgent(JSON.parse(state));
}

/**
 * Checks that folding from a run's checkpoint gives the same states as folding from the first run, and that
 * each checkpoint is the final state of the previous run. Returns the differences. `compared`: number of
 * compared states.
 */
export function rebuildProblems(facts: readonly HistoryFact[]): { problems: string[]; compared: number } {
  const whole = boundariesOf(facts);
  const runs = runsOf(facts);
  const problems: string[] = [];
  let compared = 0;
  for (const [index, runId] of runs.entries()) {
    const begins = facts.findIndex((fact) => fact.runId === runId);
    const before = whole.findLast((one) => one.runId === runs[index - 1]);
    if (before === undefined) continue;
    if (checkpointOf(facts[begins]) !== before.state) {
      problems.push(`The checkpoint of run ${index} is not where run ${index - 1} ended`);
    }
    const expected = whole.slice(whole.indexOf(before) + 1);
    for (const [place, { eventId, state }] of boundariesOf(facts.slice(begins)).entries()) {
      compared += 1;
      if (state === expected[place]?.state) continue;
      problems.push(`From run ${index} on it is another at event ${eventId}`);
      break;
    }
  }
  return { problems, compared };
}

function checkpointOf(fact: HistoryFact | undefined): string {
  const input = fact?.kind === 'workflowStarted' ? fact.input : undefined;
  const snapshot = isRecord(input) ? input['snapshot'] : undefined;
  const agent = isRecord(snapshot) ? snapshot['agent'] : undefined;
  return isRecord(agent) ? textOf(agent) : '';
}

/**
 * Returns the same text for equal states. Only the top-level fields are sorted: the rest is already in order,
 * or stays as received.
 */
function textOf(state: object): string {
  return JSON.stringify(Object.fromEntries(Object.entries(state).sort(([a], [b]) => (a < b ? -1 : 1))));
}
