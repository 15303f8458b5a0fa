import { setTimeout as delay } from 'node:timers/promises';
import { isCadreError } from 'cadre/client';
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
    const deletion = deleteThread(thread);
    after(deletion);
    do await Promise.race([deletion, delay(200)]);
    while (await isListed());
  }
  return new Response(null, { status: 202 });
}

/** Stops the running answer first. Cadre refuses the deletion until that turn has ended. */
async function deleteThread(id: string): Promise<unknown> {
  const client = await connect();
  for (const turn of await client.thread(id).openTurns()) await turn.cancel();
  for (const deadline = Date.now() + 30_000; ; await delay(500)) {
    try {
      // `expired` includes chats that are older than Temporal's retention.
      return await client.delete(id, { kind: 'thread', expired: true });
    } catch (error) {
      if (!isCadreError(error) || error.type !== 'DeletionRefused' || Date.now() > deadline) throw error;
    }
  }
}
