/** Detects Temporal Cloud, which bills actions and limits the rate of some calls. */
import { heartbeatsPerMonth } from '../../core/election/election';

/** List price in US dollars. */
const PRICE_PER_MILLION_ACTIONS = 50;

/** Returns true for an address of Temporal Cloud. */
export function isCloud(address: string): boolean {
  return /\.(tmprl\.cloud|api\.temporal\.io)(:\d+)?$/.test(address);
}

/** Describes the monthly price of an election and how to avoid it. `lease` is in ms. */
export function electionPrice(lease?: number): { readonly message: string; readonly fix: string } {
  const millions = heartbeatsPerMonth(lease) / 1_000_000;
  const dollars = Math.round(millions * PRICE_PER_MILLION_ACTIONS);
  return {
    message: `Temporal Cloud bills about $${dollars} per month for the leader election, even without tasks (${Number(millions.toFixed(2))} million heartbeats at $${PRICE_PER_MILLION_ACTIONS} per million)`,
    fix: "Set `leadership: 'server'`, or a longer `lease`, in the configuration. Without `leadership` and `onTerm`, an idle election sleeps.",
  };
}
