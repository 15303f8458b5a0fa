import type { InferUITools, UIMessage } from 'ai';
import type { findOrder, locate } from '@/lib/tools';

type Tools = { findOrder: ReturnType<typeof findOrder>; locate: typeof locate };
export type ShopMessage = UIMessage<unknown, { order: { id: string; item: string } }, InferUITools<Tools>>;
