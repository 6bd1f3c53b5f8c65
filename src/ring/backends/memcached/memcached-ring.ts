/** Connects a ring member's memcached backend to the ring and to the member's clients. */

import type { Backend } from "../../../backend/backend.ts";
import type { BackendConnection } from "../../../backend/connection.ts";
import { ServerItems } from "../../../backend/memcached/server-items.ts";
import { RingletError } from "../../../base/errors.ts";
import type { Runtime } from "../../../base/runtime.ts";
import type { Settings } from "../../../base/settings/settings.ts";
import { memberName } from "../../../cluster/placement/member.ts";
import type { RingPort } from "../../../cluster/ring-api.ts";
import { DATABASES } from "../../../store/kernel/kernel.ts";
import type { Applied } from "../../../store/replication/apply.ts";
import type { RecordPages } from "../../catch-up/copies.ts";
import { PAGE_FORMAT } from "../../catch-up/page-format.ts";
import type { CommandTable } from "../../commands/local-commands.ts";
import type { CommandRunner } from "../../commands/requests/execute-server.ts";
import type { KeyServer } from "../../ring-parts.ts";
import { ItemCommands } from "./item-commands.ts";
import { ItemRequests } from "./item-requests.ts";
import { ComparedReplicas } from "./replicas.ts";

export interface MemcachedRingParts {
  readonly backend: Backend;
  readonly runtime: Runtime;
  readonly settings: Settings;
  /** This node's member number. */
  readonly node: number;
}

export class MemcachedRing implements KeyServer {
  readonly commands: CommandTable = new ItemCommands();
  readonly catchUpOff =
    "catch-up: off, since memcached stores no stamps and cannot be scanned: quorum reads repair missing items";
  readonly #parts: MemcachedRingParts;
  readonly #items: ServerItems;
  #port: RingPort | undefined;
  #requests: ItemRequests | undefined;
  #replicas: ComparedReplicas | undefined;

  constructor(parts: MemcachedRingParts) {
    const { backend, node, runtime } = parts;
    this.#parts = parts;
    this.#items = new ServerItems(backend, node, () => runtime.now());
  }

  get isUp(): boolean {
    return this.#items.isUp;
  }

  readonly trouble = undefined;
  readonly takesRecords = true;
  onTrouble(): void {}

  /** Returns an empty source of pages, because a memcached backend has no records to copy. */
  pages(): RecordPages {
    return NO_PAGES;
  }

  /** Checks the backend over a newly opened connection. Rejects with BackendError. */
  greet(connection: BackendConnection): Promise<void> {
    return this.#items.greet(connection);
  }

  /** Starts serving requests from the other members of the ring. */
  join(port: RingPort): void {
    const { runtime } = this.#parts;
    const requests = new ItemRequests({
      port,
      runtime,
      items: this.#items,
      settle: (key) => replicas.settle(key),
    });
    const replicas = new ComparedReplicas({
      port,
      runtime,
      requests,
      items: this.#items,
      deadline: () => this.#deadline(),
    });
    this.#port = port;
    this.#requests = requests;
    this.#replicas = replicas;
  }

  /** The runner for item operations. Available only after join(). */
  get runner(): CommandRunner {
    if (this.#replicas === undefined) throw new Error("the server has not joined the ring");
    return this.#replicas;
  }

  /** Removes all items on all members. Rejects with FLUSH_INCOMPLETE if any member fails. */
  async flush(): Promise<void> {
    const { members, self } = this.#port!.topology;
    const deadline = this.#deadline();
    const outcomes = await Promise.all(
      members.map((member) => {
        if (member !== self) return this.#requests!.flush(member, deadline);
        return this.#items.flush().then(
          () => true,
          () => false,
        );
      }),
    );
    const missing = members.filter((_, i) => !outcomes[i]);
    if (missing.length === 0) return;
    throw new RingletError(
      "FLUSH_INCOMPLETE",
      `Dynomite: the items of ${missing.map(memberName).join(", ")} may still be there, all others are gone`,
    );
  }

  #deadline(): number {
    const { runtime, settings } = this.#parts;
    return runtime.monotonic() + settings.get("requestTimeoutMs");
  }
}

const NO_PAGES: RecordPages = {
  serve: () => new Uint8Array(PAGE_FORMAT.header).fill(DATABASES, 0, 1),
  apply: (frames) => frames.map((): Applied => "stale"),
};
