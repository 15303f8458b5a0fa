export interface PageMessage {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly object[];
}

/** A `Chat` of the AI SDK, or the result of `useChat`. */
export interface FollowedChat {
  readonly id: string;
  messages: PageMessage[];
  resumeStream(): Promise<void>;
  setMessages?(update: <Message extends PageMessage>(messages: Message[]) => Message[]): void;
}

/** The result of `useChat` has the messages of one render, and only `setMessages` gets the current ones. */
export function changeMessages(chat: FollowedChat, change: (messages: PageMessage[]) => PageMessage[]): void {
  if (chat.setMessages) chat.setMessages((messages) => change(messages) as typeof messages);
  else chat.messages = change(chat.messages);
}

export function readMessages(chat: FollowedChat): PageMessage[] {
  let { messages } = chat;
  chat.setMessages?.((current) => (messages = current));
  return messages;
}

/** Resumes the chat. The SDK passes `metadata` to the transport, which then knows the view that asks. */
export function resumeChat(chat: FollowedChat): void {
  const resumable: { resumeStream(options: { readonly metadata: unknown }): Promise<void> } = chat;
  void resumable.resumeStream({ metadata: chat });
}
