/** Cadre's web server. The id of a chat is `USER_NAME`. */
const { CadreClient } = require('../../dist/client');
const { chatHandler } = require('../../dist/entries/http');
const { serve } = require('./serve');

function accessOf(thread) {
  const [owner] = thread.split('_');
  return { thread, agent: 'support', owner, context: { user: { id: owner } } };
}

async function main() {
  const client = await CadreClient.connect();
  const chat = chatHandler({ client: () => client, authorize: (_request, { chatId }) => accessOf(chatId) });
  await serve(async (request, path) => {
    if (path === '/api/chat') return chat(request);
    const { id, messages, owner, limit } = await request.json();
    if (path === '/sidebar') return Response.json(await client.threads({ owner, limit }));
    if (path === '/history') return Response.json(await chat.messages({ thread: id }));
    await client.thread(id, { owner: accessOf(id).owner }).append(messages, { trusted: true });
    return Response.json({});
  });
}

void main();
