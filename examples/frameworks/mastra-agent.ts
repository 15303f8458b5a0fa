// An agent of Mastra. Cadre provides its model and records its tool.
import { Agent } from '@mastra/core/agent';
import { createTool } from '@mastra/core/tools';
import { defineAgent } from 'cadre';
import { z } from 'zod';
import { INSTRUCTIONS, request, shipment, shipper } from './shop';

export const mastraClerk = defineAgent({
  name: 'mastra-clerk',
  description: 'Ships orders with Mastra',
  input: request,
  output: z.string(),
  policy: { startToClose: '5 minutes' },
  async act(input, context) {
    const ship = createTool({
      id: 'ship',
      description: 'Ships an order',
      inputSchema: shipment,
      execute: shipper(context),
    });
    const model = context.model();
    const agent = new Agent({
      id: 'clerk',
      name: 'clerk',
      instructions: INSTRUCTIONS,
      model,
      tools: { ship },
    });
    const answer = await agent.stream(input.request, { abortSignal: context.signal });
    return answer.text;
  },
});
