import { CadreClient } from 'cadre/client';
import { type ChatAccess, chatHandler } from 'cadre/http';
import { signedInUser } from './session';

/** Each user has one thread. */
export function accessOf(user: string): ChatAccess {
  return { thread: `support-${user}`, agent: 'support', context: { user }, approver: user };
}

export const chat = chatHandler({
  client: () => CadreClient.connect({ cadre: 'shop' }),
  async authorize(_request, { chatId }) {
    const user = await signedInUser();
    const access = user === undefined ? undefined : accessOf(user);
    return access?.thread === chatId ? access : undefined;
  },
});
