// Three researchers plan a shipment at the same time. They share their findings on the task's board while they work.
import { ApplicationFailure, defineTask, defineTeam, modelAgent, untrusted } from 'cadre';
import { z } from 'zod';

const model = 'openai/gpt-6-luna';

async function fetchPage(page: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(`${process.env['LIBRARY_URL']}/${encodeURIComponent(page)}`, { signal });
  // An ApplicationFailure retries or fails the step. The model would get any other error.
  if (response.status >= 500) throw ApplicationFailure.retryable(`The library answered ${response.status}`);
  if (response.status === 410) throw ApplicationFailure.nonRetryable(`The page "${page}" is gone`);
  return response.text();
}

const researcher = modelAgent({
  name: 'researcher',
  description: 'Answers a question from the library',
  model,
  instructions: 'Answer the question from the library. Post each finding that the others may need.',
  input: z.string(),
  // The model gets the tool postNote, and the notes of the other researchers between its calls.
  board: true,
  policy: { heartbeatTimeout: '15s' }, // the demo kills the worker, and the default waits 31 s
  tools: {
    read: {
      description: 'Returns a page of the library',
      input: z.object({ page: z.string() }),
      effect: 'read',
      run: ({ page }, { signal }) => fetchPage(page, signal),
    },
  },
});

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a report',
  model,
  instructions: 'Write a report from the route and the notes.',
  input: z.string(),
  // A note may quote a stranger's page, so the prompt marks all notes as untrusted.
  async prompt(route, { board }) {
    const lines = (await board.read()).map(({ step, value }) => `- ${step}: ${JSON.stringify(value)}`);
    return [untrusted('route', route), untrusted('notes', lines.join('\n'))].join('\n');
  },
});

export const survey = defineTask({
  name: 'survey',
  description: 'Researches a shipment across the Channel, and writes a report',
  input: z.object({ cargo: z.string() }),
  async run({ cargo }, { call }) {
    const [route] = await Promise.all([
      call(researcher, `Which route should the ${cargo} take?`, { id: 'route' }),
      // The report needs only the route. If one of the others fails, its notes are withdrawn.
      Promise.allSettled([
        call(researcher, 'Which ports are open?', { id: 'ports' }),
        call(researcher, 'What are the fares?', { id: 'fares' }),
      ]),
    ]);
    return call(writer, route);
  },
});

export default defineTeam({ cadre: 'researchers', agents: [researcher, writer], tasks: [survey] });
