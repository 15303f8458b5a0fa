import type { CrdtType } from '../crdt-type';
import { appendLog } from './append-log';
import { gCounter, pnCounter } from './counters';
import { lwwMap, orMap } from './maps';
import { lwwRegister, mvRegister } from './registers';
import { gSet, orSet } from './sets';

/** All kinds of CRDTs in knowledge, by their names in messages and states. */
export const CRDT_TYPES = {
  gCounter,
  pnCounter,
  lwwRegister,
  mvRegister,
  gSet,
  orSet,
  lwwMap,
  orMap,
  appendLog,
} as const;

export type CrdtName = keyof typeof CRDT_TYPES;

export type ValueOf<Name extends CrdtName> = ReturnType<(typeof CRDT_TYPES)[Name]['value']>;
export type OperationOf<Name extends CrdtName> = Name extends CrdtName
  ? (typeof CRDT_TYPES)[Name] extends CrdtType<infer Operation>
    ? Operation
    : never
  : never;

export const CRDT_NAMES = Object.keys(CRDT_TYPES) as CrdtName[];

export function isCrdtName(name: unknown): name is CrdtName {
  return typeof name === 'string' && Object.hasOwn(CRDT_TYPES, name);
}
