/**
 * The context and the tenant of a chat's next message.
 *
 * 1. A tab chooses them when it first opens the chat: those of the last message, or otherwise those that were typed last.
 * 2. After that, only typing changes them, so a draft keeps its user through Back and a reload.
 */
import { useLayoutEffect } from 'preact/hooks';
import { useKept } from '../data/use-kept';
import type { TypedScope } from '../parts/scope-fields';
import type { Chat } from './open-chat';

/** The scope is undefined until the chat is open. */
export function useChatScope(
  team: string,
  id: string,
  chat: Chat | undefined,
): [TypedScope | undefined, (scope: TypedScope) => void] {
  const [scope, setScope] = useKept<TypedScope | undefined>(`chat scope ${id}`, undefined);
  useLayoutEffect(() => {
    if (chat === undefined) return;
    // A message without a tenant runs for the tenant of its thread.
    const tenant = chat.messages.findLast(({ metadata }) => metadata?.tenant)?.metadata?.tenant ?? '';
    setScope((kept = chooseScope(team, chat)) => ({ ...kept, tenant: kept.tenant || tenant }));
  }, [chat]);
  const change = (typed: TypedScope): void => {
    localStorage.setItem(formatKey(team, 'context'), typed.context);
    localStorage.setItem(formatKey(team, 'tenant'), typed.tenant);
    setScope(typed);
  };
  return [chat && scope, change];
}

function chooseScope(team: string, { messages }: Chat): TypedScope {
  const last = messages.findLast(({ role }) => role === 'user');
  if (last === undefined)
    return {
      context: localStorage.getItem(formatKey(team, 'context')) ?? '',
      tenant: localStorage.getItem(formatKey(team, 'tenant')) ?? '',
    };
  const { context, tenant = '' } = last.metadata ?? {};
  return { context: context === undefined ? '' : JSON.stringify(context, null, 2), tenant };
}

function formatKey(team: string, field: keyof TypedScope): string {
  return `cadre.${field}.${team}`;
}
