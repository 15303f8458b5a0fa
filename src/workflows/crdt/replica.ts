// Histories fix the name `agent` of this workflow. It holds a CRDT replica, and agents themselves run as activities.
import { defineQuery, setDefaultSignalHandler, setHandler } from '@temporalio/workflow';
import type { AgentStart } from '../../core/crdt/replicas/replica-start';
import { AgentRun } from './replica-run';
import { agentQuery, gossipSignal, knowledgeQuery, leaveSignal, rememberSignal } from '../messages';
import type { MissedEvents } from '../../core/crdt/replicas/journal';
import { JOURNAL_QUERY } from '../../core/naming/names';

const journalQuery = defineQuery<MissedEvents | undefined, [after: number]>(JOURNAL_QUERY);

/**
 * One replica of an agent's state: the agent's decisions and the knowledge that all agents share. Runs until
 * the replica leaves the cadre. Fails as InputInvalid if the input is not valid for an agent.
 */
export async function agent(start: AgentStart): Promise<void> {
  const run = new AgentRun(start);
  const remember = (message: unknown): void => run.remember(message);
  const hear = (message: unknown): void => run.hear(message);
  const leave = (): void => run.leave();
  // Signals that arrived before the handlers were set would be delivered grouped by handler. The default
  // handler receives them in their original order.
  setDefaultSignalHandler((name, message) => {
    if (name === rememberSignal.name) remember(message);
    else if (name === gossipSignal.name) hear(message);
    else if (name === leaveSignal.name) leave();
  });
  setHandler(rememberSignal, remember, { description: 'Decisions and findings of this agent from one task' });
  setHandler(gossipSignal, hear, { description: 'Knowledge of another replica, and what it lacks' });
  setHandler(leaveSignal, leave, { description: 'Passes its knowledge on, leaves the cadre and ends' });
  setHandler(agentQuery, () => run.report(), {
    description: "The agent's decisions, version vector and size",
  });
  setHandler(knowledgeQuery, (seen) => run.knowledge(seen), {
    description: "The agent's knowledge: everything, or only what is newer than a given context",
  });
  setHandler(journalQuery, (after) => run.listMissed(after), {
    description: 'The messages of earlier runs after a given time, if they are still kept',
  });
  await run.execute();
}
