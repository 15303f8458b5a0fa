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

// dist/util/built-function.js
var require_built_function = __commonJS({
  "dist/util/built-function.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.CONFIGURATIONS = exports2.SHELL_THREAD_FILE = exports2.WORKER_THREADS_FILE = exports2.WORKFLOWS_FILE = exports2.builtFunction = void 0;
    exports2.builtFunction = typeof __CADRE_FUNCTION__ === "undefined" ? void 0 : __CADRE_FUNCTION__;
    exports2.WORKFLOWS_FILE = "workflows.js";
    exports2.WORKER_THREADS_FILE = "agent-threads.js";
    exports2.SHELL_THREAD_FILE = "shell-thread.js";
    exports2.CONFIGURATIONS = /* @__PURE__ */ Symbol.for("cadre.function-configurations");
  }
});

// dist/util/deferred-imports.js
var require_deferred_imports = __commonJS({
  "dist/util/deferred-imports.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.deferImport = deferImport;
    exports2.loadDeferredImports = loadDeferredImports;
    exports2.isImportFailure = isImportFailure;
    var built_function_1 = require_built_function();
    var IS_MAIN_THREAD = globalThis.process?.getBuiltinModule?.("node:worker_threads").isMainThread === true;
    var isDeferring = IS_MAIN_THREAD && typeof jest === "undefined" && built_function_1.builtFunction === void 0;
    var pending = /* @__PURE__ */ new Set();
    var lastFailure;
    function deferImport(load) {
      if (!isDeferring)
        return load();
      pending.add(load);
      return new Proxy({}, { get: (_placeholder, name) => Reflect.get(loadNow(load), name) });
    }
    function loadDeferredImports() {
      isDeferring = false;
      for (const load of pending)
        loadNow(load);
    }
    function isImportFailure(error) {
      return error !== void 0 && error === lastFailure;
    }
    function loadNow(load) {
      try {
        const loaded = load();
        pending.delete(load);
        return loaded;
      } catch (error) {
        lastFailure = error;
        throw error;
      }
    }
  }
});

// dist/features/thread/transport/protocol.js
var require_protocol = __commonJS({
  "dist/features/thread/transport/protocol.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.POSITION_MAXIMUM = exports2.REFUSAL_HEADER = exports2.PROTOCOL = void 0;
    exports2.markAnswer = markAnswer;
    exports2.PROTOCOL = "cadre";
    exports2.REFUSAL_HEADER = "cadre-refusal";
    exports2.POSITION_MAXIMUM = 50;
    function markAnswer(id, undone) {
      let hash = 2166136261;
      for (let index = 0; index < id.length; index += 1)
        hash = Math.imul(hash ^ id.charCodeAt(index), 16777619);
      return `${(hash >>> 0).toString(36)}.${undone}`;
    }
  }
});

// dist/features/thread/transport/connection.js
var require_connection = __commonJS({
  "dist/features/thread/transport/connection.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.Connection = void 0;
    exports2.expectStream = expectStream;
    exports2.readStatusCode = readStatusCode;
    exports2.isRefusal = isRefusal;
    exports2.isOutage = isOutage;
    var __deferImport = require_deferred_imports().deferImport;
    var protocol_1 = __deferImport(() => protocol_1 = require_protocol());
    var HEALTHY_AFTER = 1e3;
    var TRIES_MAXIMUM = 64;
    var WAIT_RANGE = [100, 5e3];
    var Connection = class {
      options;
      call;
      readState;
      signal;
      closed = new AbortController();
      /** Number of requests since the last one that has worked. */
      failures = 0;
      constructor(options, call, readState) {
        this.options = options;
        this.call = call;
        this.readState = readState;
        this.signal = this.closed.signal;
      }
      close() {
        this.closed.abort();
      }
      /** Sends the body of `useChat`. Throws the handler's refusal. */
      async post(fields) {
        const { chatId: id, body } = this.call;
        const all = {
          ...await resolve(this.options.body),
          ...body,
          id,
          ...fields,
          [protocol_1.PROTOCOL]: this.readState()
        };
        return this.send(this.api, { method: "POST", body: JSON.stringify(all) });
      }
      /** Sends a request to `API/CHAT_ID/stream`. Throws the handler's refusal. */
      request(method) {
        const url = this.api.replace(/\/?(?=\?|$)/, () => `/${encodeURIComponent(this.call.chatId)}/stream`);
        const state = encodeURIComponent(JSON.stringify(this.readState()));
        const { location } = globalThis;
        if (!location || !/^(\w+:)?\/\//.test(url) || new URL(url, location.href).origin === location.origin)
          return this.send(url, { method, headers: { [protocol_1.PROTOCOL]: state } });
        return this.send(`${url}${url.includes("?") ? "&" : "?"}${protocol_1.PROTOCOL}=${state}`, { method });
      }
      /** Sends the first request, and repeats it if it may be lost. The page shows an app's limit or the handler's own failure at once. */
      async begin(send, tries) {
        try {
          return await send();
        } catch (error) {
          if (!isOutage(error) || [429, 500].includes(readStatusCode(error)))
            throw error;
          return this.retry(send, tries);
        }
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
          this.call.abortSignal?.throwIfAborted();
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
        for (const more of [this.call.headers, init.headers])
          new Headers(more).forEach((value, name) => headers.set(name, value));
        if (init.body !== void 0)
          headers.set("content-type", "application/json");
        const credentials = await resolve(this.options.credentials) ?? "same-origin";
        this.signal.throwIfAborted();
        const response = await fetch(url, { ...init, headers, credentials, signal: this.signal });
        const { status: statusCode } = response;
        const isFinal = response.headers.has(protocol_1.REFUSAL_HEADER);
        if (response.redirected && statusCode === 200)
          expectStream(response);
        if (response.ok && !isFinal)
          return response;
        const responseBody = await response.text().catch((error2) => isFinal ? "" : Promise.reject(error2));
        const responseHeaders = {};
        response.headers.forEach((value, name) => responseHeaders[name] = value);
        const error = new Error(responseBody || `The chat returned status ${statusCode}.`);
        throw Object.assign(error, { statusCode, responseHeaders, responseBody });
      }
    };
    exports2.Connection = Connection;
    function expectStream({ headers }) {
      const type = headers.get("content-type");
      if (!type?.startsWith("text/event-stream"))
        throw new Error(`Expected the chat handler to answer with a stream, got ${type}. Check \`api\`, and that the user is signed in`);
    }
    function readStatusCode(error) {
      return Number(error?.statusCode);
    }
    function isRefusal(error) {
      return protocol_1.REFUSAL_HEADER in (error?.responseHeaders ?? {});
    }
    function isOutage(error) {
      if (isRefusal(error))
        return false;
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
    exports2.readMessages = readMessages;
    exports2.resumeChat = resumeChat;
    function changeMessages(chat, change) {
      if (chat.setMessages)
        chat.setMessages((messages) => change(messages));
      else
        chat.messages = change(chat.messages);
    }
    function readMessages(chat) {
      let { messages } = chat;
      chat.setMessages?.((current) => messages = current);
      return messages;
    }
    function resumeChat(chat) {
      const resumable = chat;
      void resumable.resumeStream({ metadata: chat });
    }
  }
});

// dist/features/thread/transport/merge-messages.js
var require_merge_messages = __commonJS({
  "dist/features/thread/transport/merge-messages.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.readMetadata = readMetadata;
    exports2.hasEnded = hasEnded;
    exports2.isSentAgain = isSentAgain;
    exports2.readPosition = readPosition;
    exports2.mergeMessages = mergeMessages;
    exports2.preferOwn = preferOwn;
    var __deferImport = require_deferred_imports().deferImport;
    var protocol_1 = __deferImport(() => protocol_1 = require_protocol());
    var ENDS = ["completed", "failed", "cancelled"];
    function readMetadata(message) {
      return Reflect.get(message ?? {}, "metadata") ?? {};
    }
    function hasEnded(message) {
      return message.role === "assistant" && ENDS.includes(readMetadata(message).status);
    }
    function isSentAgain(messages) {
      const { status } = readMetadata(messages.at(-2));
      const last = messages.at(-1);
      const isRepeated = last?.role === "user" && last.id === messages.at(-3)?.id;
      return isRepeated && (status === "failed" || status === "cancelled");
    }
    function readPosition(messages, length) {
      return messages.filter(hasEnded).slice(-length).map((message) => (0, protocol_1.markAnswer)(message.id, readMetadata(message).undone?.length ?? 0));
    }
    function mergeMessages(page, event, sent) {
      const start = page.findIndex(({ id }) => id === event.after) + 1;
      const [agreed, rest] = [page.slice(0, start), page.slice(start)];
      const find = (list, id) => list.find((one) => one.id === id);
      const merged = event.messages.map((message) => preferOwn(find(rest, message.id), message));
      let place = 0;
      for (const [index, message] of rest.entries()) {
        const known = merged.findIndex(({ id }) => id === message.id);
        const answer = rest.slice(index).find(({ role }) => role !== "user");
        const isOfThread = sent.has(message.id) || answer === void 0 || readMetadata(answer).status !== void 0;
        if (known >= 0)
          place = known + 1;
        else if (!isOfThread && message.id !== event.running)
          merged.splice(place++, 0, message);
      }
      const running = rest.filter(({ id }) => id === event.running).slice(-1);
      return [...agreed.map((message) => find(event.changed, message.id) ?? message), ...merged, ...running];
    }
    function preferOwn(own, stored) {
      return own?.role === "user" && describeContent(own) === describeContent(stored) ? own : stored;
    }
    function describeContent({ parts }) {
      const isFile = (part) => /^(data-)?file$/.test(String(Reflect.get(part, "type")));
      const others = parts.filter((part) => !isFile(part));
      return JSON.stringify([
        parts.length,
        others.map((part) => Reflect.get(part, "text") ?? Reflect.get(part, "data"))
      ]);
    }
  }
});

// dist/features/thread/transport/read-chunks.js
var require_read_chunks = __commonJS({
  "dist/features/thread/transport/read-chunks.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.readChunks = readChunks;
    exports2.readEvent = readEvent;
    var __deferImport = require_deferred_imports().deferImport;
    var protocol_1 = __deferImport(() => protocol_1 = require_protocol());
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
            if (!line.startsWith("data: {") && !line.startsWith(`: ${protocol_1.PROTOCOL} {`))
              continue;
            const chunk = parseChunk(line.slice(line.indexOf("{")));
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
    function readEvent(chunk) {
      return chunk.type === protocol_1.PROTOCOL ? chunk["event"] : void 0;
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

// dist/features/thread/transport/follower.js
var require_follower = __commonJS({
  "dist/features/thread/transport/follower.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.Follower = void 0;
    var __deferImport = require_deferred_imports().deferImport;
    var followed_chat_1 = __deferImport(() => followed_chat_1 = require_followed_chat());
    var merge_messages_1 = __deferImport(() => merge_messages_1 = require_merge_messages());
    var read_chunks_1 = __deferImport(() => read_chunks_1 = require_read_chunks());
    var browser = globalThis;
    var Follower = class {
      options;
      /** True if the page must watch the thread again when its request has ended. */
      isBehind = false;
      /** True once the page has been compared with the thread. */
      hasCompared = false;
      /** True if the next event gives back the messages of a refused edit, whose error must stay. */
      keepsError = false;
      /** The turn whose stream the app has closed with `stop`. */
      left;
      /** A message that was not accepted. It stays at the end of the page until the chat continues. */
      refused;
      /** The error that the next resume throws, because only a request can set the error of `useChat`. */
      raised;
      waiting = [];
      reported = "";
      /** The last event whose waiting messages were reported. */
      queue = { waiting: [] };
      watching;
      closed = new AbortController();
      constructor(options) {
        this.options = options;
        const { signal } = this.closed;
        const catchUp = () => {
          if (browser.document?.visibilityState !== "hidden")
            this.watch();
        };
        for (const event of ["focus", "online"])
          browser.window?.addEventListener?.(event, catchUp, { signal });
        browser.document?.addEventListener?.("visibilitychange", catchUp, { signal });
        options.memory.mount(options.chat.messages);
      }
      get chat() {
        return this.options.chat;
      }
      close() {
        this.closed.abort();
        this.watching?.close();
      }
      /** Opens a new connection, because an open one has an old position, or may be about to end. */
      watch() {
        this.pause();
        this.isBehind = this.options.isBusy();
        if (this.closed.signal.aborted)
          return;
        const connection = this.watching = this.options.connect();
        this.read(connection).catch((error) => {
          if (!connection.signal.aborted)
            console.error("The chat cannot be followed", error);
        }).finally(() => connection.close());
      }
      /** Stops watching while the page sends. An event that is on its way would lack the new message. */
      pause() {
        this.isBehind ||= this.watching?.signal.aborted === false;
        this.watching?.close();
      }
      /** Makes the page agree with the thread, up to the running answer. Returns true if it has another last message now. */
      apply(event) {
        const { chat, memory } = this.options;
        const listed = [...event.messages, ...event.waiting];
        for (const { id, role } of listed)
          if (role === "user")
            memory.sent.add(id);
        if (listed.some(({ id }) => id === this.refused?.message.id))
          this.refused = void 0;
        for (const { turn, error } of event.gone) {
          const message = memory.unread.get(turn);
          if (message && error)
            this.refused = { message, error: new Error(error), isShown: false };
          memory.finish(turn, false);
        }
        const before = (0, followed_chat_1.readMessages)(chat);
        const merged = (0, merge_messages_1.mergeMessages)(before, { ...event, messages: this.withOwnCopies(event.messages) }, memory.sent);
        const last = before.findLast(({ id }) => id !== this.refused?.message.id);
        const hasMoved = merged.at(-1)?.id !== last?.id || (0, merge_messages_1.readMetadata)(merged.at(-1)).status !== (0, merge_messages_1.readMetadata)(last).status;
        if (this.refused?.isShown && (hasMoved || last === before.at(-1)))
          this.refused = void 0;
        const after = this.refused && event.running === void 0 ? [...merged, this.refused.message] : merged;
        if (after.length !== before.length || after.some((one, index) => one !== before[index]))
          (0, followed_chat_1.changeMessages)(chat, () => after);
        if (!event.isAsking)
          memory.shown = [];
        memory.running = event.running;
        this.hasCompared = true;
        this.isBehind ||= event.waiting.length > 0 && this.options.isBusy();
        const noteSeen = () => memory.noteSeen(event.running ?? event.messages.at(-1)?.id ?? event.after);
        if (browser.requestAnimationFrame)
          browser.requestAnimationFrame(noteSeen);
        else
          noteSeen();
        this.queue = event;
        this.reportWaiting(event.waiting);
        return hasMoved;
      }
      /** An empty thread sends no event to a resume. The page may still show a first message that was withdrawn. */
      noteNoAnswer() {
        this.hasCompared = true;
        this.isBehind ||= (0, followed_chat_1.readMessages)(this.chat).length > 0;
      }
      /** Tells the app which messages wait. `stored`: those that the thread has. */
      reportWaiting(stored = this.waiting) {
        const { chat, memory, onWaiting } = this.options;
        this.waiting = stored;
        const all = [...this.withOwnCopies(stored), ...memory.unread.values(), ...memory.sending];
        const known = new Set((0, followed_chat_1.readMessages)(chat).map(({ id }) => id));
        const waiting = all.flatMap((one) => one && !known.has(one.id) && known.add(one.id) ? [one] : []);
        const ids = waiting.map(({ id }) => id).join("\n");
        if (ids === this.reported)
          return;
        this.reported = ids;
        onWaiting?.(waiting);
      }
      /** Returns the turns of the stored messages that `onWaiting` got last. */
      listShownWaiting() {
        const { waiting, waitingTurns = [] } = this.queue;
        const shown = this.options.onWaiting ? this.reported.split("\n") : [];
        return waiting.flatMap(({ id }, index) => shown.includes(id) ? waitingTurns[index] ?? [] : []);
      }
      /** Throws the refusal for which this follower has resumed the chat. */
      throwIfRaised() {
        const { raised } = this;
        this.raised = void 0;
        if (raised)
          throw raised.error;
      }
      withOwnCopies(messages) {
        const own = [...this.options.memory.unread.values()];
        return messages.map((message) => (0, merge_messages_1.preferOwn)(own.find((one) => one?.id === message.id), message));
      }
      async read(connection) {
        const send = () => connection.request("GET");
        for (let response = await connection.begin(send, Infinity); response.status !== 204; response = await connection.retry(send, Infinity)) {
          const began = Date.now();
          for await (const chunk of (0, read_chunks_1.readChunks)(response, connection.signal)) {
            const event = (0, read_chunks_1.readEvent)(chunk);
            if (connection.signal.aborted || event?.type === "end")
              return;
            if (event?.type === "jobs")
              this.options.onJobs?.(event.jobs);
            if (event?.type === "thread")
              this.receive(event);
          }
          connection.noteEnd(began);
        }
      }
      receive(event) {
        const { chat, isBusy } = this.options;
        if (isBusy() || this.isBehind) {
          this.isBehind = true;
          this.queue = event;
          return this.reportWaiting([...event.messages.filter(({ role }) => role === "user"), ...event.waiting]);
        }
        const hasMoved = this.apply(event);
        const { running, isAsking, messages } = event;
        if (running !== void 0) {
          if (!isAsking && running !== this.left)
            (0, followed_chat_1.resumeChat)(chat);
        } else if (this.refused?.isShown === false) {
          this.refused.isShown = true;
          this.raised = this.refused;
          (0, followed_chat_1.resumeChat)(chat);
        } else if (hasMoved && !this.keepsError) {
          if ((0, merge_messages_1.readMetadata)(messages.at(-1)).status === "failed")
            (0, followed_chat_1.resumeChat)(chat);
          else
            chat.clearError?.();
        }
        this.keepsError = false;
      }
    };
    exports2.Follower = Follower;
  }
});

// dist/features/thread/transport/outline.js
var require_outline = __commonJS({
  "dist/features/thread/transport/outline.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.Outline = void 0;
    exports2.makeSizeError = makeSizeError;
    var CONTENT_MAXIMUM = 2048;
    var RESULT_MAXIMUM_BYTES = 1024 * 1024;
    var CALL_STATES = {
      "tool-input-start": "input-streaming",
      "tool-input-available": "input-available",
      "tool-approval-request": "approval-requested",
      "tool-output-available": "output-available",
      "tool-output-error": "output-error",
      "tool-output-denied": "output-denied"
    };
    function makeSizeError(bytes) {
      const errorText = `The result is too large, with ${bytes} bytes of JSON. It must fit into a request, and have at most ${RESULT_MAXIMUM_BYTES} bytes. The tool has run. Ask for less.`;
      return { state: "output-error", output: void 0, errorText };
    }
    var Outline = class {
      /** The id of the answer. Undefined until a stream has started. */
      id;
      waitsFor = null;
      parts;
      texts = /* @__PURE__ */ new Map();
      constructor(parts = []) {
        this.parts = parts.map((part) => ({ ...part }));
        for (const part of this.parts)
          if (part["state"] === "streaming")
            part["state"] = "done";
        while (this.dropLargestResult(RESULT_MAXIMUM_BYTES))
          ;
      }
      /** Replaces the largest result of a browser tool by an error. Returns false if none has more than `limit` bytes. */
      dropLargestResult(limit = CONTENT_MAXIMUM) {
        const sizes = this.parts.map(({ providerExecuted, output, errorText }) => providerExecuted === true ? 0 : new TextEncoder().encode(JSON.stringify(output ?? errorText)).length);
        const bytes = Math.max(...sizes);
        if (bytes > limit)
          Object.assign(this.parts[sizes.indexOf(bytes)], makeSizeError(bytes));
        return bytes > limit;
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
        const { waitsFor } = messageMetadata;
        if (waitsFor !== void 0)
          this.waitsFor = waitsFor;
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

// dist/features/thread/transport/page-memory.js
var require_page_memory = __commonJS({
  "dist/features/thread/transport/page-memory.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.PageMemory = void 0;
    exports2.makeId = makeId;
    var SEEN_MAXIMUM = 4;
    function makeId() {
      return [...crypto.getRandomValues(new Uint32Array(2))].map((number) => number.toString(36)).join("");
    }
    var PageMemory = class {
      id = makeId();
      /** The turns that must still come as streams, so that `onData` and `onFinish` run. Those of this page have their message. */
      unread = /* @__PURE__ */ new Map();
      /** The messages that were typed during an answer, and that the handler has not accepted yet. */
      sending = /* @__PURE__ */ new Set();
      /** Ids of the user's messages that belong to the thread, or were meant for it. */
      sent = /* @__PURE__ */ new Set();
      /** The unfinished turn that the page shows. */
      running;
      pieces;
      shown = [];
      stopped = [];
      /** The SDK cuts messages off before it sends an edit, so the transport must remember them. */
      seen = [];
      noteSeen(id) {
        if (id !== void 0)
          this.seen = [...this.seen.filter((one) => one !== id), id].slice(-SEEN_MAXIMUM);
      }
      /** Forgets what `messages` lack, because a component may be mounted again with an older history. */
      mount(messages) {
        const isRendered = (turn) => messages.some(({ id }) => id === turn);
        this.seen = this.seen.filter(isRendered);
        this.noteSeen(messages.at(-1)?.id);
        if (!isRendered(this.running))
          this.shown = [];
      }
      /** Notes that the stream of a turn begins. */
      start(turn) {
        if (this.running !== turn)
          this.shown = [];
        this.running = turn;
        if (this.pieces?.[0] !== turn)
          this.pieces = [turn, 0];
        if (!this.unread.has(turn))
          this.unread.set(turn, void 0);
        this.noteSeen(turn);
      }
      /** Notes that the stream of a turn is complete. `waits`: the turn waits for the page. */
      finish(turn, waits) {
        this.unread.delete(turn);
        if (waits || this.running !== turn)
          return;
        this.running = this.pieces = void 0;
        this.shown = [];
      }
      toState() {
        const { id, pieces, shown, stopped } = this;
        const lists = Object.entries({ pieces, shown, stopped, unread: [...this.unread.keys()] });
        return { id, ...Object.fromEntries(lists.filter(([, list]) => list?.length)) };
      }
    };
    exports2.PageMemory = PageMemory;
  }
});

// dist/features/thread/transport/post-once.js
var require_post_once = __commonJS({
  "dist/features/thread/transport/post-once.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.postOnce = postOnce;
    var __deferImport = require_deferred_imports().deferImport;
    var connection_1 = __deferImport(() => connection_1 = require_connection());
    function postOnce(connection, fields, sent) {
      let mayBeAccepted = false;
      async function check(isLast) {
        try {
          return await connection.post({ trigger: "check", messages: void 0, sent, isLast });
        } catch (error) {
          connection.signal.throwIfAborted();
          if ((0, connection_1.isOutage)(error) && (0, connection_1.readStatusCode)(error) !== 500)
            throw error;
          return void 0;
        }
      }
      return async () => {
        const isRepeated = mayBeAccepted;
        const accepted = isRepeated ? await check(false) : void 0;
        if (accepted)
          return accepted;
        try {
          mayBeAccepted = true;
          return await connection.post(fields);
        } catch (error) {
          mayBeAccepted = isRepeated || (0, connection_1.isOutage)(error);
          if (!isRepeated || !(0, connection_1.isRefusal)(error))
            throw error;
          const late = await check(true).catch(() => void 0);
          if (late)
            return late;
          throw error;
        }
      };
    }
  }
});

// dist/features/thread/transport/read-answer.js
var require_read_answer = __commonJS({
  "dist/features/thread/transport/read-answer.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.readAnswer = readAnswer;
    exports2.readStatus = readStatus;
    var __deferImport = require_deferred_imports().deferImport;
    var connection_1 = __deferImport(() => connection_1 = require_connection());
    var read_chunks_1 = __deferImport(() => read_chunks_1 = require_read_chunks());
    async function* readAnswer(connection, outline, send) {
      const reconnect = () => {
        const { id, waitsFor } = outline;
        const message = { id, role: "assistant", parts: outline, metadata: { waitsFor } };
        return id === void 0 ? send() : connection.post({ trigger: "reconnect", messages: [message] });
      };
      for (let response = await connection.begin(() => sendWithinLimit(send, outline)); response.status !== 204; response = await connection.retry(() => sendWithinLimit(reconnect, outline))) {
        (0, connection_1.expectStream)(response);
        const began = Date.now();
        let hasEnded = false;
        for await (const chunk of (0, read_chunks_1.readChunks)(response, connection.signal)) {
          connection.signal.throwIfAborted();
          const event = (0, read_chunks_1.readEvent)(chunk);
          if (chunk.type !== "start" && event === void 0)
            connection.noteProgress();
          const isFinish = chunk.type === "finish" && !/failed|outdated/.test(readStatus(chunk));
          hasEnded ||= isFinish || chunk.type === "error" || event?.type === "end";
          outline.add(chunk);
          yield chunk;
        }
        if (hasEnded)
          return;
        connection.signal.throwIfAborted();
        connection.noteEnd(began);
      }
    }
    async function sendWithinLimit(send, outline) {
      try {
        return await send();
      } catch (error) {
        const isTooLarge = (0, connection_1.readStatusCode)(error) === 413 && !(0, connection_1.isRefusal)(error);
        if (isTooLarge && outline.dropLargestResult())
          return sendWithinLimit(send, outline);
        throw error;
      }
    }
    function readStatus({ messageMetadata }) {
      return messageMetadata?.status ?? "";
    }
  }
});

// dist/features/thread/transport/chat-link.js
var require_chat_link = __commonJS({
  "dist/features/thread/transport/chat-link.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.ChatLink = void 0;
    var __deferImport = require_deferred_imports().deferImport;
    var connection_1 = __deferImport(() => connection_1 = require_connection());
    var followed_chat_1 = __deferImport(() => followed_chat_1 = require_followed_chat());
    var follower_1 = __deferImport(() => follower_1 = require_follower());
    var merge_messages_1 = __deferImport(() => merge_messages_1 = require_merge_messages());
    var outline_1 = __deferImport(() => outline_1 = require_outline());
    var page_memory_1 = __deferImport(() => page_memory_1 = require_page_memory());
    var post_once_1 = __deferImport(() => post_once_1 = require_post_once());
    var protocol_1 = __deferImport(() => protocol_1 = require_protocol());
    var read_answer_1 = __deferImport(() => read_answer_1 = require_read_answer());
    var read_chunks_1 = __deferImport(() => read_chunks_1 = require_read_chunks());
    var POSITION_OF_SEND = 5;
    var ChatLink = class {
      chatId;
      onAnswerEnd;
      memory = new page_memory_1.PageMemory();
      follower;
      open = /* @__PURE__ */ new Set();
      /** Resolves when the handler has answered all requests so far. */
      answered = Promise.resolve();
      /** Resolves when the user's last Stop has its answer. */
      stopping;
      mustResume = false;
      /** True if a stream has asked the page to watch before the app called `follow`. */
      hasMore = false;
      constructor(chatId, onAnswerEnd) {
        this.chatId = chatId;
        this.onAnswerEnd = onAnswerEnd;
      }
      /** The view that is followed. */
      get chat() {
        return this.follower?.chat;
      }
      /** Compares an idle view with the thread, and resumes the running answer. */
      catchUp() {
        if (this.follower === void 0 || this.open.size > 0)
          return;
        this.follower.left = void 0;
        this.follower.watch();
      }
      follow(options, chat, listeners) {
        this.follower?.close();
        const connect = () => this.connect(options, { chatId: this.chatId }, protocol_1.POSITION_MAXIMUM, { watches: true });
        const follower = new follower_1.Follower({
          ...listeners,
          chat,
          memory: this.memory,
          connect,
          isBusy: () => this.open.size > 0
        });
        this.follower = follower;
        if (this.hasMore)
          follower.watch();
        this.hasMore = false;
        return () => {
          follower.pause();
          follower.close();
          if (this.follower !== follower)
            return;
          this.hasMore = follower.isBehind;
          this.follower = void 0;
        };
      }
      async send(options, { messages, trigger: given, messageId, ...call }) {
        const { memory, follower } = this;
        const last = messages.at(-1);
        const message = last?.role === "assistant" ? void 0 : last;
        const isResent = messageId === void 0 && (0, merge_messages_1.isSentAgain)(messages);
        const trigger = isResent ? "regenerate-message" : given;
        const isEdit = message !== void 0 && messageId !== void 0;
        const replaces = trigger === "regenerate-message" || isEdit;
        const isNewMessage = message !== void 0 && !replaces;
        const outline = new outline_1.Outline(message || replaces ? [] : last?.parts);
        const fields = {
          messages: [message ?? { id: last?.id, role: "assistant", parts: outline }],
          earlier: messages.length - 1,
          trigger,
          messageId
        };
        const sent = message ? { message: message.id } : { answer: last?.id, parts: outline };
        const { shown } = memory;
        if (message === void 0)
          memory.shown = [];
        else
          memory.sent.add(message.id);
        if (follower && !replaces && memory.seen.length === 0)
          memory.noteSeen(message?.id);
        const atClick = { shown: memory.shown, ...replaces && { request: (0, page_memory_1.makeId)(), seen: memory.seen } };
        const connection = this.connect(options, call, POSITION_OF_SEND, atClick);
        const overlaps = follower !== void 0 && [...this.open].some(({ isActive }) => isActive);
        if (follower?.refused?.isShown)
          follower.refused = void 0;
        if (overlaps && isNewMessage) {
          (0, followed_chat_1.changeMessages)(follower.chat, (all) => all.filter(({ id }) => id !== message.id));
          memory.sending.add(message);
          follower.reportWaiting();
        }
        const chunks = (0, read_answer_1.readAnswer)(connection, outline, (0, post_once_1.postOnce)(connection, fields, sent));
        const exchange = {
          connection,
          chunks,
          message,
          isActive: true,
          leaves: overlaps,
          mayClose: false
        };
        const first = await this.begin(exchange, call).catch((error) => {
          if (message === void 0 && (0, connection_1.isRefusal)(error))
            memory.shown = shown;
          if (follower === void 0 || isAbort(error))
            throw error;
          if (isNewMessage) {
            const isShown = !overlaps && !memory.running;
            follower.refused = { message, error, isShown };
          }
          const isRefused = (0, connection_1.isRefusal)(error) || (0, connection_1.readStatusCode)(error) < 500;
          follower.keepsError = isRefused || replaces;
          const showsRefusal = isRefused && follower.refused?.isShown === true;
          if (!showsRefusal)
            follower.isBehind = true;
          throw error;
        });
        if (first !== void 0)
          return this.toStream(exchange, first);
        if (follower === void 0 && exchange.turn === void 0)
          throw new Error("Expected the chat handler to answer with a stream, got status 204");
        if (follower)
          follower.isBehind = true;
        throw connection.signal.reason;
      }
      async resume(options, call) {
        this.follower?.throwIfRaised();
        const connection = this.connect(options, call, protocol_1.POSITION_MAXIMUM);
        const chunks = (0, read_answer_1.readAnswer)(connection, new outline_1.Outline(), () => connection.request("GET"));
        const exchange = {
          connection,
          chunks,
          message: void 0,
          isActive: false,
          leaves: false,
          mayClose: true
        };
        const first = await this.begin(exchange, call).catch((error) => isAbort(error) ? void 0 : Promise.reject(error));
        if (first === void 0 && !exchange.leaves)
          this.follower?.noteNoAnswer();
        if (first === void 0)
          return null;
        exchange.isActive = true;
        const empty = {
          id: String(first["messageId"]),
          role: "assistant",
          parts: [],
          metadata: first["messageMetadata"]
        };
        if (this.follower && first.type === "start")
          (0, followed_chat_1.changeMessages)(this.follower.chat, (all) => all.some(({ id }) => id === empty.id) ? all.map((one) => one.id === empty.id ? empty : one) : [...all, empty]);
        return this.toStream(exchange, first);
      }
      async respond(options, approval) {
        const connection = this.connect(options, { chatId: this.chatId }, 0);
        await connection.begin((0, post_once_1.postOnce)(connection, { trigger: "job-approval", approval }, { approval }));
      }
      /** Stops the turn that the page shows, and withdraws the messages that it has sent or shows as waiting. */
      async cancel(options) {
        const { memory, follower } = this;
        const readLastSent = () => follower && (0, followed_chat_1.readMessages)(follower.chat).findLast(({ role }) => role === "user")?.id;
        const atClick = { running: memory.running, hasCompared: follower?.hasCompared, last: readLastSent() };
        const waiting = follower?.listShownWaiting() ?? [];
        const stopping = this.inOrder(async () => {
          const own = [...memory.unread].flatMap(([turn, message]) => message ? [turn] : []);
          const learned = !atClick.hasCompared && atClick.last === readLastSent() ? memory.running : void 0;
          const stopped = [...new Set([atClick.running ?? learned ?? [], waiting, own].flat())];
          if (stopped.length === 0 && follower?.hasCompared)
            return;
          const connection = this.connect(options, { chatId: this.chatId }, 0, { stopped });
          await connection.begin(() => connection.request("DELETE"));
          memory.stopped = stopped;
        });
        this.stopping = this.answered;
        await stopping;
        if (this.open.size === 0 && this.follower)
          (0, followed_chat_1.resumeChat)(this.follower.chat);
        else if (memory.stopped.length > 1)
          this.follower?.watch();
      }
      /** `length`: the number of answers in the position. */
      connect(options, call, length, more = {}) {
        call.abortSignal?.throwIfAborted();
        return new connection_1.Connection(options, call, () => {
          const position = length > 0 && this.follower && (0, merge_messages_1.readPosition)((0, followed_chat_1.readMessages)(this.follower.chat), length);
          return { ...this.memory.toState(), ...position && { position }, ...more };
        });
      }
      inOrder(request) {
        const result = this.answered.then(request);
        this.answered = result.catch(() => void 0);
        return result;
      }
      /** Sends a request after the earlier ones. Returns the first chunk of its answer, or undefined if it has none. */
      async begin(exchange, { abortSignal }) {
        const { connection, chunks, message } = exchange;
        const { memory } = this;
        if (this.follower)
          for (const earlier of this.open)
            leave(earlier);
        this.follower?.pause();
        this.mustResume = exchange.leaves;
        this.open.add(exchange);
        connection.signal.addEventListener("abort", () => this.end(exchange, abortSignal?.aborted === true));
        const answering = this.inOrder(async () => {
          try {
            const { value } = await chunks.next();
            return value && this.take(exchange, value) ? value : void 0;
          } catch (error) {
            exchange.leaves = true;
            throw error;
          } finally {
            exchange.mayClose = true;
            if (message && memory.sending.delete(message))
              this.follower?.reportWaiting();
            if (exchange.leaves)
              connection.close();
          }
        });
        const aborted = new Promise((_resolve, reject) => {
          abortSignal?.addEventListener("abort", () => (leave(exchange), reject(abortSignal.reason)));
        });
        const first = await Promise.race([answering, aborted]);
        connection.signal.throwIfAborted();
        const chunk = first ?? await this.next(exchange);
        if (chunk !== void 0 && this.follower?.isBehind)
          this.follower.watch();
        return chunk;
      }
      /** Returns the next chunk for `useChat`. Closes the connection after the last one. */
      async next(exchange) {
        try {
          for (let next = await exchange.chunks.next(); !next.done; next = await exchange.chunks.next())
            if (this.take(exchange, next.value))
              return next.value;
        } catch (error) {
          exchange.connection.close();
          throw error;
        }
        exchange.connection.close();
        return void 0;
      }
      /** Notes what a chunk tells about the page. Returns true if it is for `useChat`. */
      take(exchange, chunk) {
        const { memory } = this;
        const event = (0, read_chunks_1.readEvent)(chunk);
        if (event !== void 0)
          this.takeEvent(exchange, event);
        else if (chunk.type === "start")
          memory.start(exchange.turn = String(chunk["messageId"]));
        else if (chunk["transient"] === true && memory.pieces)
          memory.pieces[1] += 1;
        else if (exchange.turn !== void 0 && chunk.type === "error")
          memory.unread.delete(exchange.turn);
        else if (exchange.turn !== void 0 && chunk.type === "finish" && (0, read_answer_1.readStatus)(chunk) !== "outdated")
          memory.finish(exchange.turn, (0, read_answer_1.readStatus)(chunk) === "waiting");
        if (chunk.type === "finish" && !/waiting|outdated/.test((0, read_answer_1.readStatus)(chunk)))
          this.onAnswerEnd();
        return event === void 0;
      }
      takeEvent(exchange, event) {
        const { memory, follower } = this;
        if (event.type === "accepted")
          memory.unread.set(exchange.turn = event.turn, exchange.message);
        else if (event.type === "thread")
          follower?.apply(event);
        else if (event.type === "asked")
          memory.shown = event.hashes;
        else if (event.type === "pieces" && memory.pieces)
          memory.pieces[1] = event.count;
        else if (event.type === "more" && follower) {
          follower.isBehind = true;
          setTimeout(() => this.open.has(exchange) && follower.watch());
        } else if (event.type === "more")
          this.hasMore = true;
      }
      toStream(exchange, first) {
        const { connection } = exchange;
        const ahead = [first];
        const pull = async (controller) => {
          const chunk = ahead.pop() ?? await this.next(exchange);
          if (chunk === void 0)
            return controller.close();
          const asks = chunk["providerExecuted"] === false || (0, read_answer_1.readStatus)(chunk) === "waiting";
          if (asks)
            await this.stopping;
          const isOutdated = (0, read_answer_1.readStatus)(chunk) === "outdated" || asks && this.memory.stopped.includes(exchange.turn ?? "");
          if (!isOutdated || this.follower === void 0)
            return controller.enqueue(chunk);
          this.mustResume ||= !exchange.leaves;
          connection.close();
          connection.signal.throwIfAborted();
        };
        return new ReadableStream({ pull, cancel: () => connection.close() }, { highWaterMark: 0 });
      }
      end(exchange, isStoppedByApp) {
        this.open.delete(exchange);
        if (this.follower)
          this.follower.left = isStoppedByApp ? exchange.turn : void 0;
        if (isStoppedByApp && exchange.turn === this.memory.running)
          this.memory.unread.delete(exchange.turn ?? "");
        setTimeout(() => {
          const { follower, mustResume } = this;
          if (this.open.size > 0 || follower === void 0)
            return;
          this.mustResume = false;
          if (mustResume)
            (0, followed_chat_1.resumeChat)(follower.chat);
          else if (follower.isBehind || follower.refused?.isShown === false)
            follower.watch();
        });
      }
    };
    exports2.ChatLink = ChatLink;
    function leave(exchange) {
      exchange.leaves = true;
      if (exchange.mayClose)
        exchange.connection.close();
    }
    function isAbort(error) {
      return error?.name === "AbortError";
    }
  }
});

// dist/features/thread/transport/chat-views.js
var require_chat_views = __commonJS({
  "dist/features/thread/transport/chat-views.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.ChatViews = void 0;
    var __deferImport = require_deferred_imports().deferImport;
    var chat_link_1 = __deferImport(() => chat_link_1 = require_chat_link());
    var followed_chat_1 = __deferImport(() => followed_chat_1 = require_followed_chat());
    var ChatViews = class {
      chatId;
      links = [];
      /** The last link of each view. `useChat` returns a new object in each render, but the same `resumeStream`. */
      owners = /* @__PURE__ */ new WeakMap();
      /** The link that has sent last. */
      sender;
      /** Pending while a resume waits for its link, so that later requests do not overtake it. */
      choosing;
      constructor(chatId) {
        this.chatId = chatId;
        this.sender = this.addLink();
      }
      follow(options, chat, listeners) {
        const last = this.owners.get(identify(chat));
        const isTaken = last?.chat !== void 0 && identify(last.chat) !== identify(chat);
        const own = isTaken ? void 0 : last;
        const link = own ?? this.links.find((one) => one.chat === void 0) ?? this.addLink();
        this.owners.set(identify(chat), link);
        return link.follow(options, chat, listeners);
      }
      async send(options, sent) {
        if (this.choosing)
          await this.choosing;
        const isSender = ({ chat }) => {
          const messages = chat ? (0, followed_chat_1.readMessages)(chat) : [];
          return messages.length === sent.messages.length && messages.at(-1) === sent.messages.at(-1);
        };
        const followed = this.listFollowed();
        this.sender = (followed.length > 1 ? followed.find(isSender) : void 0) ?? this.current;
        return this.sender.send(options, sent);
      }
      async resume(options, call) {
        const named = this.listFollowed().find(({ chat }) => chat === Reflect.get(call, "metadata"));
        if (named)
          return named.resume(options, call);
        if (this.links.length > 1 || this.current.chat) {
          await (this.choosing = Promise.resolve());
          this.choosing = void 0;
        }
        const followed = this.listFollowed();
        if (followed.length < 2)
          return this.current.resume(options, call);
        for (const link of followed)
          link.catchUp();
        return null;
      }
      respond(options, approval) {
        return this.current.respond(options, approval);
      }
      async cancel(options) {
        if (this.choosing)
          await this.choosing;
        await this.current.cancel(options);
      }
      get current() {
        return this.sender.chat ? this.sender : this.listFollowed()[0] ?? this.sender;
      }
      listFollowed() {
        return this.links.filter(({ chat }) => chat !== void 0);
      }
      addLink() {
        const link = new chat_link_1.ChatLink(this.chatId, () => {
          for (const other of this.links)
            if (other !== link)
              other.catchUp();
        });
        this.links.push(link);
        return link;
      }
    };
    exports2.ChatViews = ChatViews;
    function identify(chat) {
      return Reflect.get(chat, "resumeStream");
    }
  }
});

// dist/features/thread/transport/chat-transport.js
var require_chat_transport = __commonJS({
  "dist/features/thread/transport/chat-transport.js"(exports2) {
    "use strict";
    Object.defineProperty(exports2, "__esModule", { value: true });
    exports2.chatTransport = chatTransport;
    var __deferImport = require_deferred_imports().deferImport;
    var chat_views_1 = __deferImport(() => chat_views_1 = require_chat_views());
    var OPTIONS = ["api", "headers", "body", "credentials", "fetch"];
    var chatsByApi = /* @__PURE__ */ new Map();
    function chatTransport(options = {}) {
      const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
      if (unknown !== void 0)
        throw new TypeError(`Expected the options of chatTransport to be ${OPTIONS.join(", ")}, got \`${unknown}\`. Remove it`);
      const chats = chatsByApi.get(options.api) ?? /* @__PURE__ */ new Map();
      if ("window" in globalThis)
        chatsByApi.set(options.api, chats);
      function findViews(chatId) {
        const views = chats.get(chatId) ?? new chat_views_1.ChatViews(chatId);
        chats.set(chatId, views);
        return views;
      }
      return {
        resumeStreamIsReplay: true,
        sendMessages: (sent) => findViews(sent.chatId).send(options, sent),
        reconnectToStream: (call) => findViews(call.chatId).resume(options, call),
        follow: (chat, { onJobs, onWaiting } = {}) => findViews(chat.id).follow(options, chat, { onJobs, onWaiting }),
        respond: (chatId, approval) => findViews(chatId).respond(options, approval),
        cancel: (chatId) => findViews(chatId).cancel(options)
      };
    }
  }
});

// dist/entries/chat.js
Object.defineProperty(exports, "__esModule", { value: true });
exports.chatTransport = void 0;
var chat_transport_1 = require_chat_transport();
Object.defineProperty(exports, "chatTransport", { enumerable: true, get: function() {
  return chat_transport_1.chatTransport;
} });
