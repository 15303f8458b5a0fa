/** The team, written with the AI SDK. Each peer passes its model, and its way to run a tool or a delegate. */
import { generateText, stepCountIs } from 'ai';
import { z } from 'zod';
import { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } from '../../delegates/team.js';

const inputSchema = z.object({ topic: z.string() });

async function runAgent({ names, call, ...settings }) {
  const defineTool = (name) => ({ description: name, inputSchema, execute: (input) => call(name, input) });
  const tools = Object.fromEntries(names.map((name) => [name, defineTool(name)]));
  const { text } = await generateText({ ...settings, tools, stopWhen: stepCountIs(10), maxRetries: 0 });
  return text;
}

export function runDelegate(model, { topic }, call) {
  return runAgent({ model, instructions: DELEGATE, prompt: topic, names: TOOL_NAMES, call });
}

export function runSupervisor(model, prompt, delegate) {
  const call = (_name, input) => delegate(input);
  return runAgent({ model, instructions: SUPERVISOR, prompt, names: DELEGATE_NAMES, call });
}
