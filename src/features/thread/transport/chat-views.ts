/**
 * The mounted views of one chat on one page. Each followed view has its own link, as a tab has.
 *
 * The requests of `useChat` do not name their view, and neither does the transport: views may share one, or create one per render.
 */
import { ChatLink, type Sent } from './chat-link';
import type { ChatTransportOptions, RequestOptions } from './connection';
import { type FollowedChat, readMessages } from './followed-chat';
import type { FollowerOptions } from './follower';

export class ChatViews {
  private readonly links: ChatLink[] = [];
  /** The last link of each view. `useChat` returns a new object in each render, but the same `resumeStream`. */
  private readonly owners = new WeakMap<object, ChatLink>();
  /** The link that has sent last. */
  private sender: ChatLink;
  /** Pending while a resume waits for its link, so that later requests do not overtake it. */
  private choosing: Promise<void> | undefined;

  constructor(private readonly chatId: string) {
    this.sender = this.addLink();
  }

  follow(
    options: ChatTransportOptions,
    chat: FollowedChat,
    listeners: Pick<FollowerOptions, 'onJobs' | 'onWaiting'>,
  ): () => void {
    const last = this.owners.get(identify(chat));
    const isTaken = last?.chat !== undefined && identify(last.chat) !== identify(chat);
    const own = isTaken ? undefined : last;
    const link = own ?? this.links.find((one) => one.chat === undefined) ?? this.addLink();
    this.owners.set(identify(chat), link);
    return link.follow(options, chat, listeners);
  }

  async send(options: ChatTransportOptions, sent: Sent): Promise<ReadableStream> {
    if (this.choosing) await this.choosing;
    const isSender = ({ chat }: ChatLink): boolean => {
      const messages = chat ? readMessages(chat) : [];
      return messages.length === sent.messages.length && messages.at(-1) === sent.messages.at(-1);
    };
    const followed = this.listFollowed();
    this.sender = (followed.length > 1 ? followed.find(isSender) : undefined) ?? this.current;
    return this.sender.send(options, sent);
  }

  async resume(options: ChatTransportOptions, call: RequestOptions): Promise<ReadableStream | null> {
    const named = this.listFollowed().find(({ chat }) => chat === Reflect.get(call, 'metadata'));
    if (named) return named.resume(options, call);
    // A view that is being mounted resumes first, and calls `follow` in the same tick.
    if (this.links.length > 1 || this.current.chat) {
      await (this.choosing = Promise.resolve());
      this.choosing = undefined;
    }
    const followed = this.listFollowed();
    if (followed.length < 2) return this.current.resume(options, call);
    // The caller is unknown, so each view that lacks an answer resumes again through its follower.
    for (const link of followed) link.catchUp();
    return null;
  }

  respond(options: ChatTransportOptions, approval: object): Promise<void> {
    return this.current.respond(options, approval);
  }

  async cancel(options: ChatTransportOptions): Promise<void> {
    if (this.choosing) await this.choosing;
    await this.current.cancel(options);
  }

  private get current(): ChatLink {
    return this.sender.chat ? this.sender : (this.listFollowed()[0] ?? this.sender);
  }

  private listFollowed(): ChatLink[] {
    return this.links.filter(({ chat }) => chat !== undefined);
  }

  private addLink(): ChatLink {
    // The other views wait for the end of an answer, because each view that streams it also runs its browser calls.
    const link: ChatLink = new ChatLink(this.chatId, () => {
      for (const other of this.links) if (other !== link) other.catchUp();
    });
    this.links.push(link);
    return link;
  }
}

function identify(chat: FollowedChat): object {
  return Reflect.get(chat, 'resumeStream');
}
