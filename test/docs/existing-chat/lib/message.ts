import type { InferUITools, UIMessage } from 'ai';
import type { findOrder, locate } from '@/lib/tools';

type Tools = { findOrder: ReturnType<typeof findOrder>; locate: typeof locate };
type Data = { order: { id: string; item: string } | undefined; letter: string };
export type ShopMessage = UIMessage<unknown, Data, InferUITools<Tools>>;
