// Refuses the clients of a strict member with LOADING while its table may lack restored data.
import type { RingletError } from "../../../base/errors.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import type { Loading } from "../../../server/serving-state.ts";

/** The subcommands that use keys although their family has the flag "loading". */
const ON_KEYS = /^ringlet\|(changes|once|snapshot|sync)$/;

export abstract class ClientGate implements Loading {
  error: RingletError | undefined;
  wait: Promise<void> | undefined;
  ended: Promise<void> = Promise.resolve();
  clientId: number | undefined;
  protected readonly served: ServedNode;
  /** True if clients have needed no password at some time before they were admitted. */
  protected wasOpenAccess = false;
  #end = (): void => {};

  constructor(served: ServedNode) {
    this.served = served;
  }

  abstract get isChecking(): boolean;

  /** A clause that continues "The cluster …" or "The node …". */
  abstract get problem(): string;

  get reason(): string {
    return `the ${this.served.ring === undefined ? "node" : "cluster"} ${this.problem}`;
  }

  get replyText(): string {
    return latin1(new TextEncoder().encode(this.reason));
  }

  blocks({ keyspace, facts, fullName }: CommandRow): boolean {
    return keyspace !== undefined || !facts.flags.includes("loading") || ON_KEYS.test(fullName);
  }

  protected refuseClients(): void {
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.served.dispatcher.state.setLoading(this);
  }

  protected admitClients(hasImported: boolean): void {
    const { state, access, clients } = this.served.dispatcher;
    // The clients that have connected before the restored users existed have not logged in.
    if (hasImported && this.wasOpenAccess && !access.isOpen) {
      for (const client of [...clients]) {
        if (client.session.isTrusted) continue;
        client.explain("user");
        client.kill(false);
      }
    }
    state.setLoading(undefined);
    this.#end();
  }
}
