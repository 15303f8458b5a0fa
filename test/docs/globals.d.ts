/**
 * Names that code blocks of the documentation use without importing them: exports of Cadre, and invented
 * functions of the reader's project. If a block imports or declares a name, it uses its own.
 */
import type * as cadre from 'cadre';
import type * as client from 'cadre/client';
import type * as testing from 'cadre/testing';
import type * as workflow from 'cadre/workflow';
import type * as zod from 'zod';

declare global {
  const defineAgent: typeof cadre.defineAgent;
  const defineConfig: typeof cadre.defineConfig;
  const defineTeam: typeof cadre.defineTeam;
  const defineTask: typeof cadre.defineTask;
  const modelAgent: typeof cadre.modelAgent;
  const step: typeof cadre.step;
  const z: typeof zod.z;
  const CadreClient: typeof client.CadreClient;
  const TestCadre: typeof testing.TestCadre;
  const callAgent: typeof testing.callAgent;
  const Saga: typeof workflow.Saga;

  // agents.md
  function importPage(page: number, options: { signal: AbortSignal }): Promise<void>;
  function charge(order: string, cents: number): Promise<{ charge: string }>;
  function findCharge(order: string): Promise<{ charge: string } | undefined>;
  class Refused extends Error {}
  function book(hotel: string, nights: number, key: string): Promise<{ booking: string }>;
  function findBooking(key: string): Promise<string | undefined>;
  function cancelBooking(booking: string): Promise<void>;
  function translate(options: { text: string; to: string; signal: AbortSignal }): Promise<string>;

  // testing.md
  const bank: { readonly charges: readonly unknown[]; clear(): void };

  // people.md
  function sendMail(text: string, options: { idempotencyKey: string }): Promise<void>;
  function payBack(order: string, amount: number): Promise<void>;

  // workspaces.md
  function nameBranch(key: string): string;
  function withClone(
    work: (git: (...args: string[]) => Promise<unknown>, files: string) => Promise<unknown>,
  ): Promise<void>;

  // breakers.md
  function callTheModel(text: string, signal: AbortSignal): Promise<string>;
  function locate(address: string): Promise<{ latitude: number; longitude: number }>;
}
