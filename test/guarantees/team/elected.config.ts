/** The same team with an election. */
import { defineTeam } from 'cadre';
import { options } from './options';

export default defineTeam({ ...options, leadership: 'elected' });
