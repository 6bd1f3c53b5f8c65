/** The client for remote nodes. It adds collections to the API that embedded nodes have. */
import { type GroupChoice, GroupDefinition } from "../group/definition.ts";
import type { MachineHost } from "../group/state/hosted.ts";
import { FollowingClient } from "./following-client.ts";
import { RemoteGroup } from "./remote-group.ts";
import type { AnyFormat } from "./reply-format.ts";

export type { ExecuteOptions, SetOptions } from "./call-options.ts";
export type { NodeClientParts } from "./command-client.ts";
export type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

/**
 * A client for a remote node. It runs Redis commands, subscribes to Pub/Sub channels, streams key
 * changes and opens collections. Use createClient() to create one.
 */
export class NodeClient<F extends AnyFormat = "bytes"> extends FollowingClient<F> {
  #group: RemoteGroup | undefined;

  /**
   * The default group, on which you open collections. Each collection is replicated in this
   * process, and the connected node streams its updates.
   */
  get group(): MachineHost {
    return this.#groups;
  }

  /**
   * Returns a named group on which you can open collections. Throws RingletError GROUP_BAD_NAME or
   * BAD_SETTING.
   */
  groupOf(choice: GroupChoice): MachineHost {
    return this.#groups.of(new GroupDefinition(choice));
  }

  get #groups(): RemoteGroup {
    if (this.#group !== undefined) return this.#group;
    this.#group = new RemoteGroup({
      runtime: this.parts.runtime,
      connect: () => this.connections.shared({}),
    });
    if (this.isClosed) this.#group.close();
    return this.#group;
  }

  override async close(): Promise<void> {
    this.#group?.close();
    await super.close();
  }
}
