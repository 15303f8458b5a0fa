import { setTimeout as delay } from 'node:timers/promises';
import { after } from 'next/server';
import { authorize, connect } from '../../../../lib/chat';

/** Deletes a chat. That can take a minute, so the response is sent as soon as the chat has left the list. */
export async function DELETE(
  _request: Request,
  { params }: RouteContext<'/api/chats/[id]'>,
): Promise<Response> {
  const { id } = await params;
  const { thread, owner } = (await authorize(id)) ?? {};
  if (thread === undefined || owner === undefined) return new Response(null, { status: 403 });
  const client = await connect();
  const find = async () => (await client.threads({ owner })).find((one) => one.id === thread);
  if (await find()) {
    const deletion = client.delete(thread, { kind: 'thread' });
    after(deletion);
    for (let wait = 250; ; wait = Math.min(2 * wait, 2000)) {
      await Promise.race([deletion, delay(wait)]);
      const listed = await find();
      if (listed === undefined || listed.deleting) break;
    }
  }
  return new Response(null, { status: 202 });
}
