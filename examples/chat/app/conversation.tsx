'use client';
import { Chat, useChat } from '@ai-sdk/react';
import { lastAssistantMessageIsCompleteWithApprovalResponses } from 'ai';
import type { ChatMessage } from 'cadre/http';
import { useRouter } from 'next/navigation';
import { type ReactNode, useState } from 'react';
import { Answer } from './answer';
import { UserMessage } from './user-message';

function createChat(id: string, messages: ChatMessage[], refreshList: () => void): Chat<ChatMessage> {
  const chat: Chat<ChatMessage> = new Chat({
    id,
    messages,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
    onFinish: ({ message: { metadata } }) => {
      // Another attempt of the agent has replaced text that the page shows.
      if (metadata?.status === 'outdated') void chat.resumeStream();
      else if (metadata && metadata.status !== 'running') refreshList();
    },
    // The connection is lost, for example because the web server restarts.
    onError: (error) => {
      if (error instanceof TypeError) setTimeout(() => void chat.resumeStream(), 1000);
    },
  });
  return chat;
}

export function Conversation({ id, history }: { id: string; history: ChatMessage[] }): ReactNode {
  const router = useRouter();
  const [chat] = useState(() => createChat(id, history, () => router.refresh()));
  const { messages, status, error, sendMessage, regenerate, addToolApprovalResponse } = useChat({
    chat,
    resume: true,
  });
  const last = messages.at(-1);
  const answer = last?.metadata?.status;
  const isConnected = status === 'submitted' || status === 'streaming';
  const isRunning = isConnected || answer === 'running' || answer === 'outdated';
  const isOpen = isRunning || answer === 'waiting';
  const notice = error instanceof TypeError || answer === 'outdated' ? 'Reconnecting…' : error?.message;

  // `stop` of useChat only closes the connection, and the turn would continue.
  const stop = async (): Promise<void> => {
    await fetch(`/api/chat/${id}/stream`, { method: 'DELETE' });
    if (!isConnected) await chat.resumeStream();
  };

  return (
    <>
      <section className="messages" role="log" aria-busy={isRunning}>
        <div>
          {messages.length === 0 && (
            <p className="empty">Try “Where is my order?”, “Refund it” or “Deliver a new one on Friday”.</p>
          )}
          {messages.map((message) =>
            message.role === 'user' ? (
              <UserMessage
                key={message.id}
                message={message}
                disabled={isRunning}
                edit={(text) => void sendMessage({ text, messageId: message.id })}
              />
            ) : (
              <Answer
                key={message.id}
                message={message}
                respond={message === last ? addToolApprovalResponse : undefined}
              />
            ),
          )}
          {error && answer !== 'failed' && <p className="notice">{notice}</p>}
          {last && !isOpen && (
            <button className="quiet retry" onClick={() => void regenerate({ messageId: last.id })}>
              Retry
            </button>
          )}
        </div>
      </section>
      <form className="composer" action={(form) => void sendMessage({ text: form.get('text') as string })}>
        <input name="text" aria-label="Message" placeholder="Write a message" autoComplete="off" required />
        {isOpen && (
          <button type="button" onClick={() => void stop()}>
            Stop
          </button>
        )}
        {/* A message during an approval denies that call. */}
        <button className="primary" disabled={isRunning}>
          Send
        </button>
      </form>
    </>
  );
}
