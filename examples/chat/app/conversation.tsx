'use client';
import { Chat, useChat } from '@ai-sdk/react';
import { lastAssistantMessageIsCompleteWithApprovalResponses } from 'ai';
import type { ChatMessage } from 'cadre/http';
import { type ReactNode, useState } from 'react';
import { Message } from './message';

function createChat(id: string, messages: ChatMessage[]): Chat<ChatMessage> {
  const chat: Chat<ChatMessage> = new Chat({
    id,
    messages,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
    // A retry has replaced text that the page shows.
    onFinish: ({ message }) => {
      if (message.metadata?.status === 'outdated') void chat.resumeStream();
    },
    // The connection is lost, for example because the web server restarts.
    onError: (error) => {
      if (error instanceof TypeError) setTimeout(() => void chat.resumeStream(), 1000);
    },
  });
  return chat;
}

export function Conversation({ id, history }: { id: string; history: ChatMessage[] }): ReactNode {
  const [chat] = useState(() => createChat(id, history));
  const { messages, status, error, sendMessage, addToolApprovalResponse } = useChat({ chat, resume: true });
  const answer = messages.at(-1)?.metadata?.status;
  const busy = status === 'submitted' || status === 'streaming' || answer === 'waiting';
  const notice = error instanceof TypeError || answer === 'outdated' ? 'Reconnecting…' : error?.message;

  // `stop` of useChat only closes the connection, and the turn would continue.
  const stop = async (): Promise<void> => {
    await fetch(`/api/chat/${encodeURIComponent(id)}/stream`, { method: 'DELETE' });
    if (chat.status === 'ready') await chat.resumeStream();
  };

  return (
    <>
      <section className="messages" role="log" aria-busy={status !== 'ready'}>
        <div>
          {messages.length === 0 && <p className="empty">Ask “Where is my order?”, then ask for a refund.</p>}
          {messages.map((message) => (
            <Message key={message.id} message={message} respond={addToolApprovalResponse} />
          ))}
          {error && <p className="notice">{notice}</p>}
        </div>
      </section>
      <form className="composer" action={(form) => void sendMessage({ text: form.get('text') as string })}>
        <input name="text" aria-label="Message" placeholder="Write a message" autoComplete="off" required />
        {busy && (
          <button type="button" onClick={() => void stop()}>
            Stop
          </button>
        )}
        <button className="primary" disabled={busy}>
          Send
        </button>
      </form>
    </>
  );
}
