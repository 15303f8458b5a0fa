import { defineTeam } from 'cadre';
import * as activities from './activities';
import { assess } from './agents';

export default defineTeam({
  cadre: 'shop',
  agents: [assess],
  activities,
  workflows: './workflows.ts',
});
