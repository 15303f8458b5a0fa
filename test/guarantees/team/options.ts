import type { CadreConfig } from 'cadre';
import { agents } from './agents';
import { dispatcher } from './dispatcher';
import { hooks } from './hooks';
import { codedTask, tasks } from './tasks';

const { hooks: hasHooks, ...changes } = JSON.parse(process.env['TEAM_CONFIG'] ?? '{}') as CadreConfig & {
  hooks?: true;
};

/** The options of the team, with the changes that its host has put into TEAM_CONFIG. */
export const options = {
  agents: [...agents, dispatcher],
  ...(hasHooks ? hooks : {}),
  ...changes,
  tasks: changes.workflows === undefined ? tasks : [...tasks, codedTask],
};
