// A task starts every weekday at 8:00. See docs/guides/schedules.md.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const tutor = modelAgent({
  name: 'tutor',
  description: 'Writes a short lesson',
  instructions: 'Teach five words of the language that suit the date.',
});

export const lesson = defineTask({
  name: 'lesson',
  description: 'Writes the lesson of the day',
  input: z.object({ language: z.string() }),
  schedule: { cron: '0 8 * * 1-5', timeZone: 'Europe/Oslo', input: { language: 'Norwegian' } },
  run: ({ language }, { call, now }) => call(tutor, { language, date: new Date(now()).toISOString() }),
});

export default defineTeam({ agents: [tutor], tasks: [lesson] });
