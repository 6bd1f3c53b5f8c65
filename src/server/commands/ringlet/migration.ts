// RINGLET MIGRATION: makes the target of `ringlet migrate` refuse the writes of other clients. The
// migration renews a lease at one member, which passes it on to the others.

import type { Timer } from "../../../base/runtime.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { isHidden } from "../../own-connections.ts";
import type { MigrationLease } from "../../serving-state.ts";
import { type CommandHost, type SessionCommand, subcommand } from "../../session-command.ts";
import { askMembers, decodeJson, encodeJson } from "./ask-members.ts";
import { RINGLET } from "./family.ts";
import { requireSamePermission } from "./same-permission.ts";

type Host = Pick<CommandHost, "state" | "clients" | "runtime" | "ring" | "log">;

/** The name of a connection that may write. Unlike a flag, it moves with a forwarded connection. */
const WRITER_NAME = "ringlet-migrate";
const LEASE_MS = 10_000;
/** The rest of the lease after its connection has closed, in which the migration can reconnect. */
const CLOSED_MS = 2000;
const CHECK_MS = 250;

export const migration: SessionCommand = subcommand(
  RINGLET,
  {
    name: "migration",
    isForAnyUser: true,
    flags: [...RINGLET.flags, "no_multi"],
    arity: 3,
    syntax: "<JOIN | HOLD | RELEASE | STATUS>",
    since: "1.0.0",
    summary:
      "Refuses the writes of other clients during `ringlet migrate`. JOIN lets this connection write.",
  },
  (call) => {
    const { host, session, args, reply } = call;
    const action = args.word(2);
    if (action === "status") return void reply.integer(Number(host.state.migration !== undefined));
    if (action === "join") {
      session.name = WRITER_NAME;
      session.setHostOnly("state", host.state.restricts(session.id));
      return void reply.ok();
    }
    if (action !== "hold" && action !== "release") throw syntaxError();
    requireSamePermission(call, "flushall");
    if (host.backend !== undefined) throw new CommandError("ERR a proxy cannot be a target");
    // The reply is 1 if every member has refused writes until now.
    return setEverywhere(host, action === "hold" ? LEASE_MS : 0, session.id).then(
      (wasHeld) => (later) => later.integer(Number(wasHeld)),
    );
  },
);

export function serveMigrationLease(ring: Pick<RingPort, "onRequest">, host: Host): void {
  ring.onRequest(REQUEST_KIND.migrationLease, ({ body }) =>
    encodeJson(setLease(host, decodeJson<number>(body))),
  );
}

async function setEverywhere(host: Host, ms: number, holder?: number): Promise<boolean> {
  const wasHeld = setLease(host, ms, holder);
  const others = await askMembers<boolean>(host.ring?.ring, REQUEST_KIND.migrationLease, ms);
  return wasHeld && others.every(Boolean);
}

/** Starts or renews the lease, or ends it if `ms` is 0. Returns true if there was a lease. */
function setLease(host: Host, ms: number, holder?: number): boolean {
  const current = host.state.migration as Lease | undefined;
  if (ms === 0) current?.end();
  else (current ?? new Lease(host)).renew(ms, holder);
  return current !== undefined;
}

class Lease implements MigrationLease {
  readonly refusal =
    "READONLY ringlet migrate is copying into this server, so it accepts no other writes; nothing was run. Write to the source, or finish with: ringlet migrate cutover. To give up the migration, stop its process";
  readonly #host: Host;
  #timer: Timer;
  /** Checks are counted, so that a stall of this node does not end the lease. */
  #checksLeft = 0;
  /** The ID of the connection that has renewed the lease, if that was at this member. */
  #holder: number | undefined;

  constructor(host: Host) {
    const { state, clients, runtime, log } = host;
    this.#host = host;
    this.#timer = runtime.after(CHECK_MS, () => this.#check());
    state.setMigration(this);
    // A client that already waits for an element would take it from the copy.
    for (const { session } of clients) {
      if (session.awaitsElement && !this.admits(session.id)) clients.release(session.id, "error");
    }
    log.info("A migration is copying into this node, which refuses the writes of other clients.");
  }

  admits(clientId: number): boolean {
    const client = this.#host.clients.get(clientId);
    return client?.session.name === WRITER_NAME || isHidden(client?.role);
  }

  renew(ms: number, holder: number | undefined): void {
    this.#checksLeft = ms / CHECK_MS;
    this.#holder = holder;
  }

  end(): void {
    this.#timer.cancel();
    this.#host.state.setMigration(undefined);
    this.#host.log.info("The migration has ended, and the node accepts the writes of all clients.");
  }

  #check(): void {
    const host = this.#host;
    if (--this.#checksLeft <= 0) {
      this.end();
      return;
    }
    this.#timer = host.runtime.after(CHECK_MS, () => this.#check());
    if (this.#holder !== undefined && host.clients.get(this.#holder) === undefined)
      void setEverywhere(host, CLOSED_MS);
  }
}
