/** A second user, who shares the stores with all lives and must lose nothing in their erasures. */
import type { Thread } from '../../../../../src/features/thread/client/thread';
import { check } from './life';
import type { Stage } from './stage';
import type { User } from './user';
import type { World } from './world';

/** A search that misses one of these kinds of places proves nothing about it. */
const KINDS = [/^records\/threads\//, /^records\/tasks\//, /^streams\//, /^ledger\//, /^histories\//];

export class Neighbour {
  readonly user: User;
  private readonly world: World;
  private readonly chat: Thread;
  private places: readonly string[] = [];
  private state = '';

  constructor(private readonly stage: Stage) {
    [this.world, this.user] = stage.addUser();
    this.chat = this.user.openChat('chat');
  }

  /** Starts a chat with photos, an effect and a memory. */
  async moveIn(): Promise<void> {
    const { user, stage } = this;
    await this.ask('book', user.makePhotos());
    this.state = await this.readState();
    this.places = (await stage.search.scan())(user.words);
    const isFound = (kind: RegExp): boolean => this.places.some((place) => kind.test(place));
    check(KINDS.every(isFound), 'the search finds the words in each kind of place', this.places);
    check((await this.readMemory()).includes(user.words), 'a booking reaches the memory', this.state);
  }

  /** `find` is the result of a scan. */
  async checkData(find: (text: string) => string[]): Promise<void> {
    const found = find(this.user.words);
    const lost = this.places.filter((place) => !found.includes(place));
    check(lost.length === 0, 'a second user loses no data', lost);
    const state = await this.readState();
    check(state === this.state, 'a second user reads the same chat, files and memory', [this.state, state]);
    check(this.world.undone.size === 0, 'the effects of a second user remain', [...this.world.undone]);
  }

  async checkNextMessage(): Promise<void> {
    const [first] = await this.chat.messages();
    const prompt = this.world.prompts.get(await this.ask());
    check(prompt?.join().includes(first?.text ?? '') === true, 'a second user continues their chat', prompt);
    this.state = await this.readState();
  }

  /** Returns the name of the message when it has its answer. */
  private async ask(actions = '', files: File[] = []): Promise<string> {
    const name = this.user.makeName();
    await (await this.chat.send(this.user.makeText(name, actions), { files })).result();
    return name;
  }

  private async readState(): Promise<string> {
    const { attachments } = this.chat;
    const messages = await this.chat.messages();
    const files = await attachments.ofTurn(messages[0]?.turn ?? '');
    const sizes = await Promise.all(files.map(async (file) => (await attachments.read(file))?.length));
    const listed = await this.stage.client.threads({ owner: this.user.id });
    return JSON.stringify([messages, sizes, listed.map(({ id }) => id), await this.readMemory()]);
  }

  private async readMemory(): Promise<string> {
    const { field, id } = this.user.memory;
    return JSON.stringify((await this.stage.client.knowledge.per(field, id).read()).crdts);
  }
}
