/** The same team with an election. The shortest lease lets a killed leader be replaced soon. */
import { defineTeam } from 'cadre';
import { options } from './options';

export default defineTeam({ ...options, leadership: 'elected', lease: '1.5 s' });
