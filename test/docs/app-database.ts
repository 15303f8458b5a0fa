import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface MessageRow {
  readonly id: string;
  readonly chatId: string;
  readonly createdAt: number;
  readonly parts: readonly { readonly type: string; readonly text?: string }[];
}

/** Reads and writes the tables of `existing-chat/lib/db.ts`. */
export class AppDatabase {
  constructor(private readonly folder: string) {}

  clear(): void {
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
    mkdirSync(join(this.folder, 'messages'), { recursive: true });
  }

  read(table: string, key: string): object {
    return JSON.parse(readFileSync(join(this.folder, table, `${key}.json`), 'utf8')) as object;
  }

  write(table: string, key: string, row: object): void {
    mkdirSync(join(this.folder, table), { recursive: true });
    writeFileSync(join(this.folder, table, `${key}.json`), JSON.stringify(row));
  }

  /** Adds a chat in which `user` has just sent `count` messages. Returns their ids. */
  addChat(chatId: string, user: string, count: number): string[] {
    this.write('chats', chatId, { id: chatId, user, title: chatId, shared: false });
    const ids = Array.from({ length: count }, () => randomUUID());
    for (const id of ids)
      this.write('messages', id, { id, chatId, role: 'user', parts: [], createdAt: Date.now() });
    return ids;
  }

  share(chatId: string): void {
    this.write('chats', chatId, { ...this.read('chats', chatId), shared: true });
  }

  /** Returns the messages of a chat, oldest first. */
  readMessages(chatId: string): { id: string; text: string }[] {
    return readdirSync(join(this.folder, 'messages'))
      .filter((name) => name.endsWith('.json'))
      .flatMap((name) => this.findMessage(name.slice(0, -'.json'.length)) ?? [])
      .filter((row) => row.chatId === chatId)
      .sort((first, second) => first.createdAt - second.createdAt)
      .map(({ id, parts }) => ({ id, text: parts.map(({ text = '' }) => text).join('') }));
  }

  /** Returns undefined if the app has deleted the row meanwhile. */
  private findMessage(id: string): MessageRow | undefined {
    try {
      return this.read('messages', id) as MessageRow;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }
}
