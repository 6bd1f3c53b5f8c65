// Lets the server commands of a transaction wait for the other members of the machine. The commands
// start in order, and the reply of EXEC is sent when all their replies have arrived.

import type { Runtime } from "../../base/runtime.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandTable } from "../../engine/command-table.ts";
import type { LaterReply } from "../../engine/kernel-driver.ts";
import type { RunQueued, Transaction } from "../../engine/transaction.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";

interface DeferredRepliesHost {
  readonly table: Pick<CommandTable, "get">;
  readonly clients: ClientRegistry;
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "now">;
}

/** Runs a transaction, and writes the reply of EXEC or returns a promise of it. */
export type RunTransaction = (runQueued: RunQueued, reply: RespWriter) => LaterReply | undefined;

/** A deferred reply, and its offset among the other replies. */
interface Gap {
  readonly at: number;
  readonly later: LaterReply;
}

export class DeferredReplies {
  /**
   * Takes the reply of the queued command that is running, which must have only one part. Undefined
   * unless exec() is running a queued command.
   */
  defer: ((later: LaterReply) => void) | undefined;
  /** The clients whose transaction has run, and whose EXEC only waits for deferred replies. */
  readonly waiting = new WeakSet<ClientState>();
  readonly #host: DeferredRepliesHost;

  constructor(host: DeferredRepliesHost) {
    this.#host = host;
  }

  /** Returns true if a command of the transaction may need the other members. */
  concerns({ names }: Transaction): boolean {
    return names.some((name) => {
      const facts = this.#host.table.get(name)?.facts;
      return facts?.scope !== undefined || facts?.flags.includes("admin");
    });
  }

  /** Throws whatever `run` throws. */
  exec(session: ClientState, runQueued: RunQueued, run: RunTransaction): LaterReply {
    const { clients, store, runtime } = this.#host;
    const written = new RespWriter();
    written.protocol = session.protocol;
    const gaps: Gap[] = [];
    let closes = false;
    const running = run((command, to, result) => {
      this.defer = (later) => gaps.push({ at: written.length, later });
      try {
        runQueued(command, to, result);
      } finally {
        this.defer = undefined;
      }
      // A client that has killed itself is closed only after the whole reply.
      closes ||= session.closing;
      session.closing = false;
    }, written);
    return Promise.resolve(running).then(async (write) => {
      if (clients.get(session.id) === undefined || session.closing) return write ?? (() => {});
      store.setNow(runtime.now());
      write?.(written);
      this.waiting.add(session);
      const writes = await Promise.all(gaps.map(({ later }) => later));
      this.waiting.delete(session);
      return (reply: RespWriter) => {
        let start = 0;
        for (const [index, { at }] of gaps.entries()) {
          reply.raw(written.view().subarray(start, at));
          writes[index]!(reply);
          start = at;
        }
        reply.raw(written.view().subarray(start));
        if (closes) session.closing = true;
      };
    });
  }
}
