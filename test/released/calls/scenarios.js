// Agents whose recorded calls a later version must find. `ai` is the user's version of the AI SDK.
const { z } = require('zod');
const { png } = require('../../models/pictures/png');

const [GPT, CLAUDE] = ['openai/gpt-6-luna', 'anthropic/claude-sonnet-4-6'];
const OVERFLOW = { kind: 'error', status: 400, message: 'This exceeds the maximum context length' };
const PICTURE = png('a', 90);
const PDF = Buffer.from('%PDF-1.4\n%%EOF\n').toString('base64');
const order = z.object({ order: z.string() });
const [FIND, SEND, POST, BREAK, SHOT] = ['find', 'send', 'post', 'break', 'shot'].map((name) => [
  name,
  { order: 'A' },
]);
const WRONG_CALLS = [
  ['find', {}],
  ['missing', {}],
];
const WRITE = { trusted: true, allowWritesAfterUntrusted: true };
const RIGHTS = {
  find: { effect: 'read' },
  break: { effect: 'read' },
  shot: { effect: 'read' },
  send: WRITE,
  post: WRITE,
};

/** Returns a picture and a PDF in the forms of a version of the SDK, for a prompt and for the result of a tool. */
function makeFiles(version) {
  const file = (mediaType, data) => ({ type: 'file', mediaType, data: { type: 'data', data } });
  if (version === 7) {
    const files = [file('image/png', PICTURE), { ...file('application/pdf', PDF), filename: 'bill.pdf' }];
    return { prompt: files, result: files };
  }
  const pdf = { mediaType: 'application/pdf', data: PDF, filename: 'bill.pdf' };
  return {
    prompt: [
      { type: 'image', mediaType: 'image/png', image: PICTURE },
      { type: 'file', ...pdf },
    ],
    result: [
      { type: 'image-data', mediaType: 'image/png', data: PICTURE },
      { type: 'file-data', ...pdf },
    ],
  };
}

function makeMessages({ version }) {
  return [{ role: 'user', content: [{ type: 'text', text: 'Look.' }, ...makeFiles(version).prompt] }];
}

/** Returns these tools of the SDK. `wrap` gets the name and the function of each. */
function makeTools({ ai, version, note }, names, wrap = (_name, run) => run) {
  const value = [{ type: 'text', text: 'Taken' }, ...makeFiles(version).result];
  const makeTool = (name) =>
    ai.tool({
      description: `Does ${name}`,
      inputSchema: order,
      execute: wrap(name, (input) => {
        note(`tool ${name}`);
        if (name === 'break') throw new Error('The "carrier" is closed');
        return name === 'find' ? { found: input.order } : `${name} is done`;
      }),
      ...(name === 'shot' && { toModelOutput: () => ({ type: 'content', value }) }),
    });
  return Object.fromEntries(names.map((name) => [name, makeTool(name)]));
}

/**
 * Each conversation runs on all paths. `replies` has the model's text or tool calls for each turn, and the answer
 * after them is "Done.".
 */
const CONVERSATIONS = {
  'no tools': {},
  tools: { tools: ['find', 'send'], replies: [[FIND, ['find', { order: 'B' }]], [SEND]] },
  'tools of Claude': { model: CLAUDE, tools: ['find', 'send'], replies: [[FIND], [SEND]] },
  'structured output': { output: order, replies: ['{"order":"A"}'] },
  'structured output after a tool': { output: order, tools: ['find'], replies: [[FIND], '{"order":"A"}'] },
  'a tool that throws': { tools: ['break', 'find'], replies: [[BREAK], [FIND]] },
  'invalid calls': { tools: ['find'], replies: [WRONG_CALLS, [FIND]] },
  'files in the input': { hasFiles: true, tools: ['find'], replies: [[FIND]] },
  'files in a result': { tools: ['shot', 'find'], replies: [[SHOT], [FIND]] },
  settings: {
    settings: { maxOutputTokens: 500, providerOptions: { openai: { reasoningEffort: 'low' } } },
    tools: ['find'],
    replies: [[FIND]],
  },
};

function defineDesk({ cadre }, options) {
  return cadre.modelAgent({ name: 'desk', description: 'Helps', ...options });
}

function defineCode({ cadre }, act) {
  const definition = { name: 'desk', description: 'Helps', input: z.string(), output: z.unknown() };
  return cadre.defineAgent({ ...definition, act: (_input, context) => act(context) });
}

function addRights(tools) {
  return Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [name, { ...tool, ...RIGHTS[name] }]),
  );
}

function definePlain(kit, { model = GPT, tools = [], output, hasFiles, settings }) {
  return defineDesk(kit, {
    model,
    instructions: 'Help.',
    tools: addRights(makeTools(kit, tools)),
    ...settings,
    ...(output && { output }),
    ...(hasFiles && { prompt: () => makeMessages(kit) }),
  });
}

function makeLoopSettings({ ai }, { output, settings }) {
  return {
    stopWhen: ai.stepCountIs(10),
    ...settings,
    ...(output && { output: ai.Output.object({ schema: output }) }),
  };
}

function defineWrapped(kit, conversation) {
  const { model = GPT, tools = [], output, hasFiles } = conversation;
  const settings = { model, instructions: 'Help.', tools: makeTools(kit, tools) };
  return defineDesk(kit, {
    agent: new kit.ai.ToolLoopAgent({ ...settings, ...makeLoopSettings(kit, conversation) }),
    rights: Object.fromEntries(tools.map((name) => [name, RIGHTS[name]])),
    ...(output && { output }),
    ...(hasFiles && { prompt: () => makeMessages(kit) }),
  });
}

function defineFramework(method, kit, conversation) {
  const { model = GPT, tools, output, hasFiles } = conversation;
  return defineCode(kit, async (context) => {
    const result = await kit.ai[method]({
      model: context.model(model),
      [kit.version === 6 ? 'system' : 'instructions']: 'Help.',
      ...(hasFiles ? { messages: makeMessages(kit) } : { prompt: 'Hello.' }),
      ...(tools && { tools: makeTools(kit, tools, context.tool) }),
      ...makeLoopSettings(kit, conversation),
    });
    return output ? result.output : result.text;
  });
}

const PATHS = {
  'model agent': definePlain,
  ToolLoopAgent: defineWrapped,
  generateText: (kit, conversation) => defineFramework('generateText', kit, conversation),
  streamText: (kit, conversation) => defineFramework('streamText', kit, conversation),
};

/** The provider refuses two long pages. A request without tools asks for the summary. */
function replyUntilSummary({ tools, messages }) {
  if (tools.length === 0) return 'The gist.';
  if (JSON.stringify(messages).includes('The gist.')) return 'Done.';
  const pages = messages.filter(({ role }) => role === 'tool').length;
  return pages < 2 ? [['find', { order: String(pages) }]] : OVERFLOW;
}

function makePageTool({ ai, note }) {
  const execute = () => (note('tool find'), 'A long page. '.repeat(500));
  return ai.tool({ description: 'Finds', inputSchema: order, execute });
}

function makeEmbeddingModel({ note }) {
  return {
    specificationVersion: 'v3',
    provider: 'shop',
    modelId: 'vectors',
    maxEmbeddingsPerCall: 2,
    supportsParallelCalls: false,
    async doEmbed({ values }) {
      note('embedding');
      return { embeddings: values.map(({ length }) => [length, 1]), usage: { tokens: 1 }, warnings: [] };
    },
  };
}

/** Calls outside the loop of an agent. `replies` may be a function that returns the reply to a request. */
const SIDE_CALLS = {
  'model agent: a summary': {
    replies: replyUntilSummary,
    define: (kit) =>
      defineDesk(kit, { model: GPT, instructions: 'Help.', tools: addRights({ find: makePageTool(kit) }) }),
  },
  'ToolLoopAgent: a summary': {
    replies: replyUntilSummary,
    define(kit) {
      const settings = { model: GPT, instructions: 'Help.', tools: { find: makePageTool(kit) } };
      return defineDesk(kit, { agent: new kit.ai.ToolLoopAgent(settings), rights: { find: RIGHTS.find } });
    },
  },
  'model agent: a recovery check': {
    replies: [[BREAK], [POST]],
    define(kit) {
      const tools = addRights(makeTools(kit, ['break', 'post']));
      Object.assign(tools.break, WRITE, { effect: 'write' });
      return defineDesk(kit, { model: GPT, instructions: 'Help.', tools });
    },
  },
  'model agent: a repaired answer': {
    replies: ['No JSON.', '{"order":1}', '{"order":"A"}'],
    define: (kit) => definePlain(kit, { output: order }),
  },
  'model agent: a model call in a tool': {
    replies: ({ tools, turn }) => (tools.length > 0 && turn === 1 ? [FIND] : 'Done.'),
    define(kit) {
      const run = async (_input, { model }) =>
        (await kit.ai.generateText({ model: model(GPT), prompt: 'Find it.' })).text;
      const find = { description: 'Finds', input: order, effect: 'read', run };
      return defineDesk(kit, { model: GPT, instructions: 'Help.', tools: { find } });
    },
  },
  'generate: a repaired answer': {
    replies: ['{"order":1}', '{"order":"A"}'],
    define: (kit) =>
      defineCode(kit, (context) =>
        kit.cadre.generate(context, { model: GPT, system: 'Help.', prompt: 'Name an order.', output: order }),
      ),
  },
  'embed and embedMany': {
    define: (kit) =>
      defineCode(kit, async (context) => {
        const model = context.embeddingModel(makeEmbeddingModel(kit));
        const { embedding } = await kit.ai.embed({ model, value: 'tea' });
        const { embeddings } = await kit.ai.embedMany({ model, values: ['a', 'bb', 'ccc'] });
        return [embedding, ...embeddings];
      }),
  },
};

const SCENARIOS = { ...SIDE_CALLS };
for (const [path, define] of Object.entries(PATHS)) {
  for (const [name, conversation] of Object.entries(CONVERSATIONS))
    SCENARIOS[`${path}: ${name}`] = {
      replies: conversation.replies,
      define: (kit) => define(kit, conversation),
    };
}

module.exports = { SCENARIOS };
