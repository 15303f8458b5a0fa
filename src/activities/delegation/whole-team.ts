import { PERSON } from '../../core/naming/names';
import type { AnyAgent } from '../define-agent';
import type * as persons from '../questions/person';
import type { Task } from '../tasks/define-task';

/** Adds the delegates of the agents, and the agent that asks the questions of `run`. A listed agent replaces a delegate of its name. */
export function wholeTeam(agents: readonly AnyAgent[], tasks: readonly Task[] = []): readonly AnyAgent[] {
  const listed = new Set(agents.map(({ name }) => name));
  const team = [...agents];
  // The loop also visits the agents that it adds.
  for (const { agents: delegates = [] } of team) {
    for (const delegate of delegates)
      if (!listed.has(delegate.name) && !team.includes(delegate)) team.push(delegate);
  }
  const asks = tasks.some(({ run }) => run !== undefined) && !team.some(({ name }) => name === PERSON);
  return asks ? [...team, (require('../questions/person') as typeof persons).person] : team;
}
