import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../src';
import { findUncallableTasks } from '../../src/models/delegation/uncallable-tasks';
import { agent } from '../support/agents';

const task = (name: string) =>
  defineTask({ name, description: 'Works', input: z.object({}), queue: () => 'key', run: () => 1 });

test('a delegate task gets a warning if it is not listed or has the name of an agent', () => {
  const [listed, unlisted, twin] = [task('listed'), task('unlisted'), task('twin')];
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
    agents: [listed, { agent: unlisted }, twin],
  });
  const { agents, tasks } = defineTeam({ agents: [desk, agent('twin', () => 1)], tasks: [listed, twin] });
  expect(findUncallableTasks(agents, tasks)).toEqual([
    expect.stringContaining('"desk" cannot call the task "unlisted", because this worker does not have it'),
    expect.stringContaining('"twin", because an agent has the same name'),
  ]);
});
