// `cadre/chat` of the release, bundled by make-stored.js. Do not edit.
"use strict";
var __getOwnPropNames = Object.getOwnPropertyNames;
var __commonJS = (cb, mod) => function __require() {
  try {
    return mod || (0, cb[__getOwnPropNames(cb)[0]])((mod = { exports: {} }).exports, mod), mod.exports;
  } catch (e) {
    throw mod = 0, e;
  }
};

// dist/features/thread/transport/connection.js
var require_connection = __commonJS({
  "dist/features/thread/transport/connection.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.Connection = void 0;
    exports2.isOutage = isOutage;
    var HEALTHY_AFTER = 1e3;
    var TRIES_MAXIMUM = 64;
    var WAIT_RANGE = [100, 5e3];
    var Connection = class {
      options;
      call;
      signal;
      /** Resolves when the first POST has a response, or has failed. */
      answered;
      /** Present once the user has stopped the turn. Resolves to false if that request fails. */
      cancelled;
      closed = new AbortController();
      /** Number of requests since the last one that has worked. */
      failures = 0;
      constructor(options, call) {
        this.options = options;
        this.call = call;
        this.signal = this.closed.signal;
        if (call.abortSignal?.aborted)
          this.close();
        call.abortSignal?.addEventListener("abort", () => this.close(), { signal: this.signal });
      }
      close() {
        this.closed.abort();
      }
      /** Sends the body of `useChat`. Throws the handler's refusal. */
      post(fields) {
        const { chatId: id, body } = this.call;
        const sending = resolve(this.options.body).then((common) => this.send(this.api, { method: "POST", body: JSON.stringify({ ...common, ...body, id, ...fields }) }));
        this.answered ??= sending.catch(() => void 0);
        return sending;
      }
      /** Sends a request to `API/CHAT_ID/PATH`. Throws the handler's refusal. */
      request(method, path) {
        const url = this.api.replace(/\/?(?=\?|$)/, () => `/${encodeURIComponent(this.call.chatId)}/${path}`);
        return this.send(url, { method });
      }
      noteProgress() {
        this.failures = 0;
      }
      /** Notes that a response has ended early. `began`: the time of its start. */
      noteEnd(began) {
        if (Date.now() - began > HEALTHY_AFTER)
          this.noteProgress();
      }
      /** Repeats a request through an outage of the network or the server. Waits first, and longer each time. */
      async retry(send, tries = TRIES_MAXIMUM) {
        let cause;
        while (this.failures < tries) {
          const wait = Math.min(WAIT_RANGE[0] * 2 ** this.failures++, WAIT_RANGE[1]);
          await new Promise((done) => setTimeout(done, wait));
          this.signal.throwIfAborted();
          try {
            return await send();
          } catch (error) {
            if (!isOutage(error))
              throw error;
            cause = error;
          }
        }
        throw new Error("The connection to the chat is lost. Reload the page to continue.", { cause });
      }
      get api() {
        return this.options.api ?? "/api/chat";
      }
      async send(url, init) {
        const { fetch = globalThis.fetch } = this.options;
        const headers = new Headers(await resolve(this.options.headers));
        new Headers(this.call.headers).forEach((value, name) => headers.set(name, value));
        if (init.body !== void 0)
          headers.set("content-type", "application/json");
        const credentials = await resolve(this.options.credentials) ?? "same-origin";
        const response = await fetch(url, { ...init, headers, credentials, signal: this.signal });
        if (response.ok)
          return response;
        const { status: statusCode } = response;
        throw Object.assign(new Error(await response.text() || `The chat returned status ${statusCode}.`), {
          statusCode
        });
      }
    };
    exports2.Connection = Connection;
    function isOutage(error) {
      const { name, statusCode = 0 } = error ?? {};
      return name === "TypeError" || statusCode >= 500 || statusCode === 429 || statusCode === 408;
    }
    async function resolve(given) {
      return typeof given === "function" ? given() : given;
    }
  }
});

// dist/features/thread/transport/followed-chat.js
var require_followed_chat = __commonJS({
  "dist/features/thread/transport/followed-chat.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.changeMessages = changeMessages;
    function changeMessages(chat, change) {
      if (chat.setMessages)
        chat.setMessages((messages) => change(messages));
      else
        chat.messages = change(chat.messages);
    }
  }
});

// dist/features/thread/transport/read-chunks.js
var require_read_chunks = __commonJS({
  "dist/features/thread/transport/read-chunks.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.readChunks = readChunks;
    var SILENCE_MAXIMUM = 45e3;
    async function* readChunks({ body }, signal) {
      const reader = body?.getReader();
      if (reader === void 0)
        return;
      const close = () => void reader.cancel().catch(() => void 0);
      signal.addEventListener("abort", close);
      const decoder = new TextDecoder();
      let rest = "";
      try {
        while (!signal.aborted) {
          const timer = setTimeout(close, SILENCE_MAXIMUM);
          const read = await reader.read().catch(() => void 0);
          clearTimeout(timer);
          if (read?.value === void 0)
            return;
          const [first, ...later] = decoder.decode(read.value, { stream: true }).split("\n");
          const lines = [rest + first, ...later];
          rest = lines.pop() ?? "";
          for (const line of lines) {
            if (line === ": jobs")
              yield { type: "jobs-signal" };
            if (!line.startsWith("data: {"))
              continue;
            const chunk = parseChunk(line.slice("data: ".length));
            if (chunk === void 0)
              return;
            yield chunk;
          }
        }
      } finally {
        signal.removeEventListener("abort", close);
        close();
      }
    }
    function parseChunk(json) {
      try {
        return JSON.parse(json);
      } catch {
        return void 0;
      }
    }
  }
});

// dist/features/thread/transport/job-feed.js
var require_job_feed = __commonJS({
  "dist/features/thread/transport/job-feed.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.JobFeed = void 0;
    var followed_chat_1 = require_followed_chat();
    var read_chunks_1 = require_read_chunks();
    var JobFeed = class {
      options;
      connection;
      /** The turn that answers a notice now, and the last one that the chat has streamed. */
      running;
      streamed;
      constructor(options) {
        this.options = options;
      }
      get chat() {
        return this.options.chat;
      }
      /** Opens a new connection, because an open one may be about to end. */
      open() {
        this.close();
        const connection = this.connection = this.options.connect();
        this.read(connection).catch((error) => {
          if (!connection.signal.aborted)
            console.error("The jobs of the chat cannot be followed", error);
        });
      }
      close() {
        this.connection?.close();
        this.running = void 0;
      }
      /** Notes that the chat reads the answer `turn`. */
      noteStream(turn) {
        this.streamed = turn;
      }
      /** Streams the answer to a notice if the chat is free. Call it also when an answer has ended. */
      showRunning() {
        if (this.running === void 0 || this.running === this.streamed || this.options.isStreaming())
          return;
        this.streamed = this.running;
        void this.chat.resumeStream();
      }
      async read(connection) {
        for (; ; ) {
          const response = await connection.retry(() => connection.request("GET", "jobs"), Infinity);
          const began = Date.now();
          for await (const chunk of (0, read_chunks_1.readChunks)(response, connection.signal)) {
            const event = chunk;
            if (event.type === "finish")
              return this.options.onEnd();
            if (event.type === "jobs")
              this.options.onJobs?.(event.jobs);
            if (event.type !== "notices")
              continue;
            const live = this.options.isStreaming() ? this.streamed : void 0;
            const ended = event.ended.filter(({ id }) => id !== live);
            if (ended.length > 0)
              (0, followed_chat_1.changeMessages)(this.chat, (messages) => withNotices(messages, ended, event.order));
            this.running = event.running;
            this.showRunning();
          }
          connection.noteEnd(began);
        }
      }
    };
    exports2.JobFeed = JobFeed;
    function withNotices(messages, notices, order) {
      const all = [...messages];
      for (const notice of notices) {
        const earlier = order.slice(0, order.indexOf(notice.id));
        const own = all.findIndex(({ id }) => id === notice.id);
        const before = all.findLastIndex(({ id }) => earlier.includes(id));
        if (own >= 0)
          all[own] = notice;
        else if (before >= 0 || order.includes(all[0]?.id ?? ""))
          all.splice(before + 1, 0, notice);
      }
      return all;
    }
  }
});

// dist/features/thread/transport/outline.js
var require_outline = __commonJS({
  "dist/features/thread/transport/outline.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.Outline = void 0;
    var CONTENT_MAXIMUM = 2048;
    var CALL_STATES = {
      "tool-input-start": "input-streaming",
      "tool-input-available": "input-available",
      "tool-approval-request": "approval-requested",
      "tool-output-available": "output-available",
      "tool-output-error": "output-error",
      "tool-output-denied": "output-denied"
    };
    var Outline = class {
      /** The id of the answer. Undefined until a stream has started. */
      id;
      waitsForOperator = false;
      parts;
      texts = /* @__PURE__ */ new Map();
      constructor(parts = []) {
        this.parts = parts.map((part) => ({ ...part }));
        for (const part of this.parts)
          if (part["state"] === "streaming")
            part["state"] = "done";
      }
      /** Returns the parts without the large content that the handler has sent. */
      toJSON() {
        return this.parts.map((part) => {
          const { input, output, data, url, ...rest } = part;
          const isOwn = "toolCallId" in part && part["providerExecuted"] !== true;
          if (isOwn || JSON.stringify([input, output, data, url]).length < CONTENT_MAXIMUM)
            return part;
          return { ...rest, ..."data" in part && { data: null }, isOmitted: true };
        });
      }
      add(chunk) {
        const { type, id, messageMetadata = {} } = chunk;
        this.waitsForOperator = messageMetadata.waitsForOperator ?? this.waitsForOperator;
        if (type === "start")
          this.id = String(chunk["messageId"]);
        else if (type === "start-step")
          this.parts.push({ type: "step-start" });
        else if (/^(text|reasoning)-/.test(type))
          this.addText(chunk);
        else if (type.startsWith("tool-"))
          this.addCall(chunk);
        else if (/^(data-|source-|file$)/.test(type) && chunk["transient"] !== true) {
          const index = id === void 0 ? -1 : this.parts.findIndex((part) => part.type === type && part["id"] === id);
          this.parts[index < 0 ? this.parts.length : index] = { ...chunk };
        }
      }
      addText({ type, id, delta = "" }) {
        const [kind = "", stage] = type.split("-");
        const part = this.texts.get(id) ?? { type: kind, text: "" };
        if (!this.texts.has(id))
          this.parts.push(part);
        this.texts.set(id, part);
        part["text"] = `${part["text"]}${delta}`;
        part["state"] = stage === "end" ? "done" : "streaming";
      }
      addCall({ type, inputTextDelta, ...fields }) {
        const index = this.parts.findLastIndex((part2) => part2["toolCallId"] === fields["toolCallId"]);
        const isNew = "toolName" in fields && index <= this.parts.findLastIndex((part2) => part2.type === "step-start");
        if (isNew)
          this.parts.push({ type: `tool-${String(fields["toolName"])}` });
        const part = this.parts.at(isNew ? -1 : index);
        if (typeof inputTextDelta === "string")
          part["rawInput"] = `${part["rawInput"] ?? ""}${inputTextDelta}`;
        else
          Object.assign(part, {
            preliminary: void 0,
            rawInput: void 0,
            ...fields,
            state: CALL_STATES[type]
          });
      }
    };
    exports2.Outline = Outline;
  }
});

// dist/features/thread/transport/chat-transport.js
var require_chat_transport = __commonJS({
  "dist/features/thread/transport/chat-transport.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.chatTransport = chatTransport;
    var connection_1 = require_connection();
    var followed_chat_1 = require_followed_chat();
    var job_feed_1 = require_job_feed();
    var outline_1 = require_outline();
    var read_chunks_1 = require_read_chunks();
    var OPTIONS = ["api", "headers", "body", "credentials", "fetch"];
    var chatsByApi = /* @__PURE__ */ new Map();
    function findChats(api) {
      const chats = chatsByApi.get(api) ?? { followed: /* @__PURE__ */ new Map(), connections: /* @__PURE__ */ new Map(), withJobs: /* @__PURE__ */ new Set() };
      if ("window" in globalThis)
        chatsByApi.set(api, chats);
      return chats;
    }
    function chatTransport(options = {}) {
      const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
      if (unknown !== void 0)
        throw new TypeError(`Expected the options of chatTransport to be ${OPTIONS.join(", ")}, got \`${unknown}\`. Remove it`);
      const { followed, connections, withJobs } = findChats(options.api);
      async function open(call, outline, send) {
        const { chatId } = call;
        const connection = new connection_1.Connection(options, call);
        connection.signal.throwIfAborted();
        connections.set(chatId, connection);
        connection.signal.addEventListener("abort", () => {
          if (connections.get(chatId) === connection)
            connections.delete(chatId);
          setTimeout(() => followed.get(chatId)?.showRunning());
        });
        const response = await send(connection).catch((error) => {
          connection.close();
          throw error;
        });
        if (response.status === 204) {
          connection.close();
          return null;
        }
        const chunks = readAnswer(connection, outline, response, () => send(connection));
        return new ReadableStream({
          async pull(controller) {
            let next = await chunks.next();
            for (; next.value?.type === "jobs-signal"; next = await chunks.next()) {
              withJobs.add(chatId);
              followed.get(chatId)?.open();
            }
            const { done, value } = next;
            if (done)
              return controller.close();
            if (value.type === "start")
              followed.get(chatId)?.noteStream(String(value["messageId"]));
            const asks = value["providerExecuted"] === false || readStatus(value) === "waiting";
            const isOutdated = readStatus(value) === "outdated" || asks && await connection.cancelled;
            if (!isOutdated || !followed.has(chatId))
              return controller.enqueue(value);
            await chunks.return();
            setTimeout(() => reload(chatId));
            connection.signal.throwIfAborted();
          },
          cancel: () => connection.close()
        });
      }
      function reload(chatId) {
        const chat = followed.get(chatId)?.chat;
        if (chat === void 0)
          return;
        const isWhole = (part) => Reflect.get(part, "state") !== "input-streaming";
        (0, followed_chat_1.changeMessages)(chat, (messages) => messages.map((one) => one.parts.every(isWhole) ? one : { ...one, parts: one.parts.filter(isWhole) }));
        void chat.resumeStream();
      }
      return {
        resumeStreamIsReplay: true,
        async sendMessages({ messages, trigger, messageId, ...call }) {
          const last = messages.at(-1);
          const outline = new outline_1.Outline(last?.role === "assistant" ? last.parts : []);
          const sent = last?.role === "assistant" ? { id: last.id, role: last.role, parts: outline } : last;
          const fields = { messages: [sent], earlier: messages.length - 1, trigger, messageId };
          const stream = await open(call, outline, (connection) => connection.post(fields));
          if (stream === null)
            throw new Error("Expected the chat handler to answer with a stream, got status 204");
          return stream;
        },
        reconnectToStream: (call) => open(call, new outline_1.Outline(), (connection) => {
          const send = () => connection.request("GET", "stream");
          const mayPass = (error) => (0, connection_1.isOutage)(error) && Reflect.get(error, "statusCode") !== 500;
          return send().catch((error) => mayPass(error) ? connection.retry(send) : Promise.reject(error));
        }),
        follow(chat, { onJobs } = {}) {
          const { id: chatId } = chat;
          const feed = new job_feed_1.JobFeed({
            chat,
            onJobs,
            onEnd: () => withJobs.delete(chatId),
            connect: () => new connection_1.Connection(options, { chatId }),
            isStreaming: () => connections.has(chatId)
          });
          followed.get(chatId)?.close();
          followed.set(chatId, feed);
          if (withJobs.has(chatId))
            feed.open();
          return () => {
            feed.close();
            if (followed.get(chatId) === feed)
              followed.delete(chatId);
          };
        },
        async respond(chatId, approval) {
          await new connection_1.Connection(options, { chatId }).post({ trigger: "job-approval", approval });
        },
        async cancel(chatId) {
          const current = connections.get(chatId);
          const cancelling = Promise.resolve(current?.answered).then(() => new connection_1.Connection(options, { chatId }).request("DELETE", "stream"));
          if (current)
            current.cancelled = cancelling.then(() => true, () => false);
          await cancelling;
          if (!connections.has(chatId))
            reload(chatId);
        }
      };
    }
    async function* readAnswer(connection, outline, first, repeat) {
      const reconnect = () => outline.id === void 0 ? repeat() : connection.post({
        trigger: "reconnect",
        messages: [
          {
            id: outline.id,
            role: "assistant",
            parts: outline,
            metadata: { waitsForOperator: outline.waitsForOperator }
          }
        ]
      });
      try {
        for (let response = first; response.status !== 204; response = await connection.retry(reconnect)) {
          const type = response.headers.get("content-type");
          if (!type?.startsWith("text/event-stream"))
            throw new Error(`Expected the chat handler to answer with a stream, got ${type}. Check \`api\`, and that the user is signed in`);
          const began = Date.now();
          let hasEnded = false;
          for await (const chunk of (0, read_chunks_1.readChunks)(response, connection.signal)) {
            if (chunk.type !== "start")
              connection.noteProgress();
            hasEnded ||= chunk.type === "error" || chunk.type === "finish" && !/failed|outdated/.test(readStatus(chunk));
            outline.add(chunk);
            yield chunk;
          }
          connection.signal.throwIfAborted();
          if (hasEnded)
            return;
          connection.noteEnd(began);
        }
      } finally {
        connection.close();
      }
    }
    function readStatus({ messageMetadata }) {
      return messageMetadata?.status ?? "";
    }
  }
});

// dist/chat/index.js
Object.defineProperty(exports, "__esModule", { value: true });
exports.chatTransport = void 0;
var chat_transport_1 = require_chat_transport();
Object.defineProperty(exports, "chatTransport", { enumerable: true, get: function() {
  return chat_transport_1.chatTransport;
} });
