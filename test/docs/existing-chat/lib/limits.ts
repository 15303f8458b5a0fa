import type { UIMessage } from 'ai';
import { countMessages } from '@/lib/db';

/** Returns a refusal if the message is too long, or the user has sent too many. */
export async function checkLimits(user: string, message: UIMessage): Promise<Response | undefined> {
  if (message.parts.some((part) => part.type === 'text' && part.text.length > 2000))
    return new Response('Your message is too long.', { status: 400 });
  if ((await countMessages(user)) >= 20)
    return new Response('You have reached your hourly limit.', { status: 429 });
}
