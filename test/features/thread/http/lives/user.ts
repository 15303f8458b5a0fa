/** A user of the team. Each has an id and private words that no other user has, so a search can find their data. */
import type { CadreClient } from '../../../../../src/assembly/cadre-client';
import { omitUndefined } from '../../../../../src/core/values/omit-undefined';
import type { Thread, ThreadOptions } from '../../../../../src/features/thread/client/thread';

const HEADS = {
  heic: Buffer.from('\0\0\0\u0018ftypheic\0\0\0\0'),
  png: Buffer.from(
    'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
    'base64',
  ),
};

/** A picture as a page attaches it. */
export const PHOTO = {
  type: 'file',
  mediaType: 'image/png',
  filename: 'photo.png',
  url: `data:image/png;base64,${HEADS.png.toString('base64')}`,
} as const;

export class User {
  readonly id: string;
  readonly words: string;
  /** Has a daily budget, which no other user shares. */
  readonly tenant: string | undefined;
  readonly settings: ThreadOptions & { readonly agent: string };
  /** Names the user's memory. */
  readonly memory: { readonly field: string; readonly id: string };
  private names = 0;

  constructor(
    private readonly client: CadreClient,
    readonly number: number,
    hasTenant: boolean,
  ) {
    this.id = `user-${number}-id`;
    this.words = `private-${number}-words`;
    this.tenant = hasTenant ? `tenant-${number}` : undefined;
    this.settings = {
      agent: 'desk',
      owner: this.id,
      context: { user: { id: this.id } },
      ...omitUndefined({ tenant: this.tenant }),
    };
    this.memory = { field: 'user.id', id: this.id };
  }

  openChat(chatId: string, agent = this.settings.agent): Thread {
    return this.client.thread(`${this.id}/${chatId}`, { ...this.settings, agent });
  }

  /** Returns the name of a new message. */
  makeName(): string {
    return `${this.number}-${(this.names += 1)}`;
  }

  makeText(name: string, actions = ''): string {
    return [name, this.words, actions].join(' ').trim();
  }

  /** Returns a file with the user's words, and a file that all users have. */
  makePhotos(type: keyof typeof HEADS = 'png'): File[] {
    return [this.words, 'common'].map(
      (text) => new File([HEADS[type], text], `${text}.${type}`, { type: `image/${type}` }),
    );
  }
}
