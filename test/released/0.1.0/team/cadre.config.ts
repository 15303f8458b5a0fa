import { defineTeam } from 'cadre';
import * as agents from './agents';

export default defineTeam({
  cadre: 'shop',
  agents: Object.values(agents),
  // The tests continue the stored election. The teams of formats 2 and 3 change to the default.
  leadership: 'elected',
  budget: { money: 20, tokens: 10_000_000, calls: 100_000 },
  workflows: './workflows.ts',
});
