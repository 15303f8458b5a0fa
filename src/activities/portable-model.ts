import type { Writable } from '../core/values/writable';

/** A model that AI SDK 6 and 7 both accept. */
export type PortableModel<Model> = {
  [Key in keyof Model]: Model[Key] extends (options: infer Options) => PromiseLike<infer Result>
    ? (options: Options) => PromiseLike<Writable<Result>>
    : Model[Key];
};
