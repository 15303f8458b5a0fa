// A fake database in the folder that `.env.local` names. Each table is a folder, and each row a JSON file.
import 'server-only';
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { UIMessage } from 'ai';
import { z } from 'zod';
import type { ShopMessage } from '@/lib/message';

interface Tables {
  orders: { id: string; item: string };
  letters: { text: string };
  chats: { id: string; user: string; title: string; shared: boolean };
  messages: ShopMessage & { chatId: string; createdAt: number };
}

const HOUR = 3_600_000;

function openTable(table: keyof Tables): string {
  const folder = `${process.env.DATABASE_PATH}/${table}`;
  mkdirSync(folder, { recursive: true });
  return folder;
}

const locate = (table: keyof Tables, key: string) => `${openTable(table)}/${encodeURIComponent(key)}.json`;

function read<Table extends keyof Tables>(table: Table, key: string): Tables[Table] | undefined {
  const file = locate(table, key);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

/** Replaces the file in one step, because the web server and the worker share it. */
function write<Table extends keyof Tables>(table: Table, key: string, row: Tables[Table]): void {
  const draft = `${locate(table, key)}.${process.pid}`;
  writeFileSync(draft, JSON.stringify(row));
  renameSync(draft, locate(table, key));
}

function listMessages(): Tables['messages'][] {
  return readdirSync(openTable('messages'))
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => read('messages', name.slice(0, -'.json'.length)) ?? [])
    .sort((first, second) => first.createdAt - second.createdAt);
}

export const lastOrder = async (user: string) => read('orders', user);

export const saveLetter = async (user: string, text: string) => write('letters', user, { text });

export const findChat = async (id: string) => read('chats', id);

export async function createChat(id: string, user: string): Promise<void> {
  write('chats', id, { id, user, title: 'New chat', shared: false });
}

/** Names a chat after its first message. A real app would ask a model. */
export async function nameChat(id: string, message: UIMessage): Promise<void> {
  const chat = read('chats', id);
  const title = message.parts.find((part) => part.type === 'text')?.text;
  if (chat && title) write('chats', id, { ...chat, title });
}

export async function deleteChat(id: string): Promise<void> {
  await deleteMessages(
    id,
    listMessages().map((message) => message.id),
  );
  rmSync(locate('chats', id));
}

export async function loadMessages(chatId: string): Promise<ShopMessage[]> {
  return listMessages()
    .filter((message) => message.chatId === chatId)
    .map(({ id, role, parts }) => ({ id, role, parts }));
}

/** Inserts or updates rows. As in SQL, the id is a UUID and the primary key, and `chatId` is a foreign key. */
export async function saveMessages(chatId: string, messages: readonly UIMessage[]): Promise<void> {
  if (!read('chats', chatId)) throw new Error(`There is no chat ${chatId}`);
  for (const [index, { id, role, parts }] of (messages as ShopMessage[]).entries()) {
    const row = read('messages', z.uuid().parse(id)) ?? { chatId, createdAt: Date.now() + index };
    if (row.chatId !== chatId) throw new Error(`The message ${id} belongs to another chat`);
    write('messages', id, { ...row, id, role, parts });
  }
}

export async function deleteMessages(chatId: string, ids: readonly string[]): Promise<void> {
  for (const id of ids) if (read('messages', id)?.chatId === chatId) rmSync(locate('messages', id));
}

export async function deleteMessagesAfter(chatId: string, id: string): Promise<void> {
  const ids = (await loadMessages(chatId)).map((message) => message.id);
  if (ids.includes(id)) await deleteMessages(chatId, ids.slice(ids.indexOf(id) + 1));
}

/** Counts the messages that a user has sent in the last hour. */
export async function countMessages(user: string): Promise<number> {
  return listMessages().filter(
    ({ role, chatId, createdAt }) =>
      role === 'user' && createdAt > Date.now() - HOUR && read('chats', chatId)?.user === user,
  ).length;
}
