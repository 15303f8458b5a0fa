/** The web server with the chat route and the mounted inbox. A chat's id is that of its thread. */
const { chatHandler, inboxHandler } = require('../../dist/entries/http');
const { serve } = require('../chat/serve');
const { USER } = require('./fill');

const chat = chatHandler({
  authorize: (_request, { chatId }) => ({
    ...USER,
    thread: chatId,
    agent: chatId === 'jobs' ? 'manager' : 'support',
  }),
});
const inbox = inboxHandler({ authorize: () => ({ name: 'grace', tenants: 'all', withoutTenant: true }) });

void serve(async (request, path) => {
  if (path.startsWith('/api/chat')) return chat(request);
  if (path === '/inbox') return inbox(request);
  return Response.json(await chat.messages({ ...USER, ...(await request.json()) }));
});
