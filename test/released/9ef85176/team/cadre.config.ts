import { defineTeam, mergeFolders } from 'cadre';
import * as agents from './agents';
import * as tasks from './tasks';

export default defineTeam({
  cadre: 'hotel',
  agents: [...Object.values(agents), mergeFolders],
  tasks: Object.values(tasks),
});
