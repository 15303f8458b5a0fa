import { CadreClient } from 'cadre/client';
import { type ChatAccess, chatHandler } from 'cadre/http';
import { signedInUser } from './session';

let connecting: Promise<CadreClient> | undefined;

/** Returns the shared client. A failed connection is not kept. */
export function connect(): Promise<CadreClient> {
  connecting ??= CadreClient.connect({ cadre: 'shop' }).catch((error: unknown) => {
    connecting = undefined;
    throw error;
  });
  return connecting;
}

/** The browser chooses `chatId`. The thread's id starts with the user, so no id leads to another user's chat. */
export async function authorize(chatId: string) {
  const user = await signedInUser();
  if (user === undefined || !/^[\w-]{1,64}$/.test(chatId)) return undefined;
  return {
    thread: `${user}/${chatId}`,
    owner: user,
    agent: 'support',
    context: { user },
    approver: user,
    // Edit and Retry first undo the last turn.
    undo: true,
  } satisfies ChatAccess;
}

export const chat = chatHandler({ client: connect, authorize: (_request, { chatId }) => authorize(chatId) });

export interface ListedChat {
  id: string;
  title: string;
  activeAt: number;
}

const PAGE_LENGTH = 50;

/** Returns a page of the user's chats, the most recently active first. `after`: the last chat of the previous page. */
export async function listChats(
  user: string,
  after?: Pick<ListedChat, 'id' | 'activeAt'>,
): Promise<{ chats: ListedChat[]; hasMore: boolean }> {
  const before = after && { id: `${user}/${after.id}`, activeAt: after.activeAt };
  const threads = await (await connect()).threads({ owner: user, limit: PAGE_LENGTH + 1, before });
  const chats = threads
    .slice(0, PAGE_LENGTH)
    .map(({ id, first, activeAt }) => ({ id: id.slice(`${user}/`.length), title: first.text, activeAt }));
  return { chats, hasMore: threads.length > PAGE_LENGTH };
}
