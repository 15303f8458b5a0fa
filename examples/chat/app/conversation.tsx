'use client';
import { useChat } from '@ai-sdk/react';
import { lastAssistantMessageIsCompleteWithApprovalResponses } from 'ai';
import { type ChatJob, chatTransport } from 'cadre/chat';
import type { ChatMessage } from 'cadre/http';
import { useRouter } from 'next/navigation';
import { type ReactNode, useEffect, useState } from 'react';
import { Answer } from './answer';
import { Job } from './job';
import { UserMessage, WaitingMessage } from './user-message';

const transport = chatTransport();

const WAITS = {
  operator: 'Our staff will check this first.',
  provider: 'A service that we use is busy. We keep trying.',
  breaker: 'A service that we use is down. We keep trying.',
  budget: 'Other answers must finish first.',
  worker: 'The assistant is not available right now. Your message is saved.',
};

export function Conversation({
  id,
  history,
  isFirstInList,
}: {
  id: string;
  history: ChatMessage[];
  isFirstInList: boolean;
}): ReactNode {
  const router = useRouter();
  const chat = useChat({
    id,
    messages: history,
    transport,
    resume: true,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
    // The list of chats changes only if a new answer moves this chat to the top, or if its first message is new.
    onFinish({ isAbort, message, messages }) {
      if (isAbort || message.id === history.at(-1)?.id) return;
      if (!isFirstInList || messages.filter(({ role }) => role === 'user').length === 1) router.refresh();
    },
  });
  const [jobs, setJobs] = useState<ChatJob[]>([]);
  const [waiting, setWaiting] = useState<ChatMessage[]>([]);
  useEffect(() => transport.follow(chat, { onJobs: setJobs, onWaiting: setWaiting }), [chat.id]);
  const { messages, status, error, sendMessage, regenerate, addToolApprovalResponse } = chat;
  const last = messages.at(-1);
  const answer = last?.metadata?.status;
  const waitsFor = answer === 'running' && last?.metadata?.waitsFor;
  const isConnected = status === 'submitted' || status === 'streaming';
  const isRunning = isConnected || answer === 'running';
  const isOpen = isRunning || answer === 'waiting' || waiting.length > 0;

  return (
    <>
      <section className="messages" role="log" aria-busy={isRunning}>
        <div>
          {messages.length === 0 && (
            <p className="empty">
              Try “Where is my order?”, “Refund it”, “Read the reviews” or “Deliver a new one on Friday”.
            </p>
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
              <Answer key={message.id} message={message} respond={addToolApprovalResponse} />
            ),
          )}
          {error && answer !== 'failed' && <p className="notice">{error.message}</p>}
          {waitsFor && <p className="notice">{WAITS[waitsFor]}</p>}
          {waiting.map((message) => (
            <WaitingMessage key={message.id} message={message} />
          ))}
          {last && !isOpen && !last.metadata?.notice && (
            <button className="quiet retry" onClick={() => void regenerate({ messageId: last.id })}>
              Retry
            </button>
          )}
          {jobs.map((job) => (
            <Job key={job.id} job={job} />
          ))}
        </div>
      </section>
      <form className="composer" action={(form) => void sendMessage({ text: form.get('text') as string })}>
        <input name="text" aria-label="Message" placeholder="Write a message" autoComplete="off" required />
        {isOpen && (
          <button type="button" onClick={() => void transport.cancel(id)}>
            Stop
          </button>
        )}
        {/* A message waits for the running answer. During an approval, it denies that call. */}
        <button className="primary">Send</button>
      </form>
    </>
  );
}
