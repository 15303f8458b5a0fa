/** Vercel Workflow with its Postgres world. Each turn is a run. vercel-build.js makes the two routes of its queue. */
import { createRequire } from 'node:module';
import { createUIMessageStreamResponse } from 'ai';
import { start } from 'workflow/api';
import { getWorld } from 'workflow/runtime';
import { serve } from '../../chat/serve.js';
import { loadMessages } from './messages.js';
import { createRoutes } from './routes.js';

const require = createRequire(import.meta.url);
const QUEUE_ROUTES = {
  '/.well-known/workflow/v1/flow': require('./node_modules/.built/flow.cjs').POST,
  '/.well-known/workflow/v1/step': require('./node_modules/.built/step.cjs').POST,
};
const { workflows } = require('./node_modules/.built/manifest.json');
const { workflowId } = Object.values(workflows).find(({ turn }) => turn).turn;

async function answer(chat, id) {
  const run = await start({ workflowId }, [chat, id, await loadMessages(chat)]);
  return createUIMessageStreamResponse({ stream: run.readable });
}

const routes = await createRoutes(answer);
await serve(
  (request, path) => (path in QUEUE_ROUTES ? QUEUE_ROUTES[path](request) : routes(request, path)),
  () => getWorld().start(),
);
