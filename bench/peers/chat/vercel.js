/** Vercel Workflow with its Postgres world. Each turn is a run. vercel-build.js makes the route of its queue. */
import { createModelCallToUIChunkTransform } from '@ai-sdk/workflow';
import { createUIMessageStreamResponse } from 'ai';
import { start } from 'workflow/api';
import { getWorld } from 'workflow/runtime';
import { serve } from '../../chat/serve.js';
import { loadMessages } from './messages.js';
import { POST as runJob } from './node_modules/.built/flow.mjs';
import manifest from './node_modules/.built/manifest.json' with { type: 'json' };
import { createRoutes } from './routes.js';

const QUEUE_PATH = '/.well-known/workflow/v1/flow';
const { workflowId } = Object.values(manifest.workflows).find(({ turn }) => turn).turn;

async function answer(chat, id) {
  const run = await start({ workflowId }, [chat, id, await loadMessages(chat)]);
  return createUIMessageStreamResponse({
    stream: run.readable.pipeThrough(createModelCallToUIChunkTransform()),
  });
}

const routes = await createRoutes(answer);
await serve(
  (request, path) => (path === QUEUE_PATH ? runJob(request) : routes(request, path)),
  async () => (await getWorld()).start(),
);
