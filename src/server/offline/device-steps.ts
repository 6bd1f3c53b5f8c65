/** Parses and runs the requests of an offline page that concern its device. */

import { latin1 } from "../../base/latin1.ts";
import { readInteger } from "../../commands/parse.ts";
import { type DeviceStep, devicesOf } from "../../store/changes/devices.ts";
import { DEVICE_ID, SYNC_ERROR } from "../../store/changes/sync-protocol.ts";
import { CommandError } from "../../store/command.ts";
import { DEFAULT_USER } from "../client-state.ts";
import type { SessionCall } from "../session-command.ts";

/** Throws CommandError if this connection or its database cannot serve an offline page now. */
export function requireSync({ host, session }: SessionCall): void {
  if (host.backend !== undefined) {
    throw new CommandError(
      `${SYNC_ERROR.unsupported} offline pages are not available in proxy mode, because the backend neither reports changes nor stores the numbers of writes; nothing was done`,
    );
  }
  if (host.keyspaces.of(session.database) === host.ring) {
    throw new CommandError(
      `${SYNC_ERROR.unsupported} database ${session.database} is a ring database, which cannot run a write exactly once, because its replicas accept writes independently; nothing was done. Use ${host.runtime.advice?.insteadOfStrict ?? "a strict database (--strict) or a standalone node"} for offline pages`,
    );
  }
  if (host.forwarding !== undefined) {
    throw new CommandError(
      `${SYNC_ERROR.unsupported} offline pages are not available in strict shards, because the writes of a device need one order, and each shard has its own; nothing was done. Use strict databases without shards, or a standalone node`,
    );
  }
  if (session.protocol !== 3) {
    throw new CommandError(
      "NOPROTO offline pages need RESP3: send HELLO 3 first; nothing was done",
    );
  }
  // The connection of an expired ticket is closed only at the next tick.
  if (session.ticket !== undefined && session.ticket.expiresAt <= host.runtime.now()) {
    throw new CommandError("NOAUTH the ticket has expired; nothing was done");
  }
}

/** Returns the step that checks the device whose ID is in argument 2. Throws CommandError. */
export function readStep({ host, session, args }: SessionCall): DeviceStep {
  const id = args.size(2) <= 64 ? args.text(2) : "";
  if (!DEVICE_ID.test(id)) {
    throw new CommandError("ERR the ID of a device must have 16 to 64 letters, digits, - or _");
  }
  const subject =
    session.ticket?.subject ??
    (session.userName === DEFAULT_USER ? undefined : { user: session.userName });
  return {
    id,
    // JSON escapes the unpaired surrogates that UTF-8 could not store.
    owner: subject === undefined ? "" : JSON.stringify(subject),
    database: session.database,
    number: 0,
    confirmed: 0,
    isNew: false,
    refusal: new Uint8Array(0),
    limits: {
      perSubject: host.settings.get("offlineDevices"),
      total: host.settings.get("offlineDevicesTotal"),
    },
  };
}

/** Reads an argument that must be a safe integer of at least `min`. Throws CommandError. */
export function readCount({ args }: SessionCall, index: number, name: string, min: number): number {
  const error = () => new CommandError(`ERR ${name} must be an integer of at least ${min}`);
  const count = Number(readInteger(args, index, error));
  if (count < min || !Number.isSafeInteger(count)) throw error();
  return count;
}

/**
 * Checks or registers a device. Afterwards this node's table includes every write that the device
 * has confirmed. Rejects with CommandError.
 */
export async function openDevice(
  { host, session }: Pick<SessionCall, "host" | "session">,
  step: DeviceStep,
): Promise<void> {
  const { store, strict } = host;
  let reply: Uint8Array;
  if (strict?.covers(step.database)) reply = await strict.runForDevice(session, step, []);
  else if (step.isNew && store.refusal !== undefined) throw new CommandError(store.refusal);
  else reply = devicesOf(store).begin(step)!;
  const line = latin1(reply);
  if (line.startsWith("-")) throw new CommandError(line.slice(1, -2));
}
