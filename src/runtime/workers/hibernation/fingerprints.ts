/**
 * Fingerprints of an object's options. Saved state refers to them instead of holding secrets, and
 * is discarded if they have changed.
 */
import { toHex } from "../../../base/hex.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import { RINGLET_VERSION } from "../../../base/version.ts";
import type { LoginPrints } from "../../../server/saved-session.ts";
import type { Tickets } from "../../../server/tickets/tickets.ts";

export interface Fingerprints extends LoginPrints {
  /** Covers all settings, and the version of Ringlet that interprets them. */
  readonly options: string;
}

export async function fingerprintsOf(
  settings: Partial<SettingValues>,
  tickets: Tickets | undefined,
): Promise<Fingerprints> {
  // Without a password, it depends on the ticket keys whether clients have to log in.
  const password = await digest(settings.password || tickets === undefined);
  const keys = new Map<string, string>();
  for (const print of tickets?.prints ?? []) keys.set(print, await digest(print));
  return { options: await digest([RINGLET_VERSION, settings]), password, keys };
}

const DIGEST_BYTES = 12;

async function digest(value: unknown): Promise<string> {
  const text = new TextEncoder().encode(JSON.stringify(value));
  return toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", text), 0, DIGEST_BYTES));
}
