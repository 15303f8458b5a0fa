import * as agents from './agents';
import * as knowledgeAgents from './knowledge-agents';
import { tasks } from './tasks';

export const options = {
  cadre: 'hotel',
  agents: [...Object.values(agents), ...Object.values(knowledgeAgents)],
  tasks,
};
