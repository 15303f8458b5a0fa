import { defineTeam } from 'cadre';
import { clerk } from './clerk-agent';

export default defineTeam({ cadre: 'shop', agents: [clerk] });
