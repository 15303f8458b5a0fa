import { convertToModelMessages } from 'ai';
import { createTable, loadMessages, saveMessages } from './messages.js';

/** Returns the handler of a peer. It saves a request's messages, and `answer(chat, id)` then answers the last one. */
export async function createRoutes(answer) {
  await createTable();
  return async (request, path) => {
    const { id: chat, messages } = await request.json();
    if (path === '/history') return Response.json(await loadMessages(chat));
    for (const message of messages)
      await saveMessages(chat, message.id, await convertToModelMessages([message]));
    return path === '/import' ? Response.json({}) : answer(chat, `${messages.at(-1).id}-answer`);
  };
}
