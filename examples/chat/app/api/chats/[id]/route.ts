import { setTimeout as delay } from 'node:timers/promises';
import { after } from 'next/server';
import { authorize, connect, listChats } from '../../../../lib/chat';

/** Deletes a chat. That can take a minute, so the response is sent as soon as the chat has left the list. */
export async function DELETE(
  _request: Request,
  { params }: RouteContext<'/api/chats/[id]'>,
): Promise<Response> {
  const { id } = await params;
  const { thread, owner } = (await authorize(id)) ?? {};
  if (thread === undefined || owner === undefined) return new Response(null, { status: 403 });
  const isListed = async (): Promise<boolean> => (await listChats(owner)).some((chat) => chat.id === id);
  if (await isListed()) {
    const deletion = (await connect()).delete(thread, { kind: 'thread' });
    after(deletion);
    do await Promise.race([deletion, delay(200)]);
    while (await isListed());
  }
  return new Response(null, { status: 202 });
}
