// One agent for each setup. A ToolLoopAgent is of version 7, also with the model and the tools of version 6.
import { ToolLoopAgent } from 'ai';
import { defineTeam, modelAgent } from 'cadre';
import { SETUPS, createModel, createTools } from './setups.mts';

const RIGHTS = { effect: 'read' } as const;

const agents = SETUPS.map((setup) => {
  const common = { name: setup.name, description: 'Follows a script', stream: true };
  const settings = { model: createModel(setup), instructions: 'Help.' };
  const tools = createTools(setup, (part, options) => (options as { cadre: { stream(part: object): void } }).cadre.stream(part));
  const local = Object.keys(tools).filter((name) => tools[name].type !== 'provider');
  if (setup.kind === 'agent') {
    const rights = Object.fromEntries(local.map((name) => [name, RIGHTS]));
    return modelAgent({ ...common, agent: new ToolLoopAgent({ ...settings, tools }), rights });
  }
  const withRights = Object.fromEntries(local.map((name) => [name, { ...tools[name], ...RIGHTS }]));
  return modelAgent({ ...common, ...settings, tools: { ...tools, ...withRights } });
});

export default defineTeam({ cadre: 'differential', agents });
