/** The same team with the defaults of `defineConfig`, which include an election. */
import { defineConfig } from 'cadre';
import { options } from './options';
import { sharingTask } from './tasks';

export default defineConfig({ ...options, embedded: false, tasks: [...options.tasks, sharingTask] });
