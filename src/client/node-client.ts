/** What a program has of a node that it is connected to: what one that it embeds gives, and collections. */
import { type GroupChoice, GroupDefinition } from "../group/definition.ts";
import type { MachineHost } from "../group/hosted.ts";
import { FollowingClient } from "./following-client.ts";
import { RemoteGroup } from "./remote-group.ts";

export type { ExecuteOptions, SetOptions } from "./call-options.ts";
export type { NodeClientParts } from "./command-client.ts";
export type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

export class NodeClient extends FollowingClient {
  #group: RemoteGroup | undefined;

  /** What collections are opened on: they run here, and the node that this is connected to sends what is done on them. */
  get group(): MachineHost {
    return this.#groups;
  }

  /** The same for those that name a group of their own. Throws RingletError GROUP_BAD_NAME, BAD_SETTING. */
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
