// An agent of the OpenAI Agents SDK. Cadre provides its model and records its tool.
import { Agent, Runner, tool } from '@openai/agents';
import { aisdk } from '@openai/agents-extensions/ai-sdk';
import { defineAgent } from 'cadre';
import { z } from 'zod';
import { INSTRUCTIONS, request, shipment, shipper } from './shop';

export const openaiClerk = defineAgent({
  name: 'openai-clerk',
  description: 'Ships orders with the OpenAI Agents SDK',
  input: request,
  output: z.string(),
  policy: { startToClose: '5 minutes' },
  async act(input, context) {
    const ship = tool({
      name: 'ship',
      description: 'Ships an order',
      parameters: shipment,
      execute: shipper(context),
    });
    const model = aisdk(context.model());
    const agent = new Agent({ name: 'clerk', instructions: INSTRUCTIONS, model, tools: [ship] });
    const runner = new Runner({ tracingDisabled: true });
    const { finalOutput } = await runner.run(agent, input.request, { signal: context.signal });
    return finalOutput ?? '';
  },
});
