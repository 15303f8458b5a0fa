// A fake database: JSON files in the folder that `.env.local` names.
import 'server-only';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import type { ShopMessage } from '@/lib/message';

const locate = (key: string) => `${process.env.DATABASE_PATH}/${encodeURIComponent(key)}.json`;
const read = async (key: string) => JSON.parse(await readFile(locate(key), 'utf8'));

export async function lastOrder(user: string): Promise<{ id: string; item: string }> {
  return (await read('orders'))[user];
}

export async function loadChat(key: string): Promise<ShopMessage[]> {
  return existsSync(locate(key)) ? read(key) : [];
}

export function saveChat(key: string, messages: ShopMessage[]): Promise<void> {
  return writeFile(locate(key), JSON.stringify(messages));
}
