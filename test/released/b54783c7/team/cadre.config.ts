import { defineTeam } from 'cadre';
import { options } from './options';

export default defineTeam(options);
