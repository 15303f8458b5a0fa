/** The web server with the chat route. A chat's id is that of its thread. */
const { chatHandler } = require('../../dist/entries/http');
const { serve } = require('../chat/serve');
const { USER } = require('./fill');

const chat = chatHandler({
  authorize: (_request, { chatId }) => ({ ...USER, thread: chatId, agent: 'support' }),
});

void serve(async (request, path) => {
  if (path === '/api/chat') return chat(request);
  return Response.json(await chat.messages({ ...USER, ...(await request.json()) }));
});
