// Clusters of whole members in virtual time, with clients that notice a closed connection.

import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { encodeCommands } from "../../../../src/sim/client/requests.ts";
import type { NodePlace, SimNode } from "../../../../src/sim/cluster.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";
import { strictRing } from "../../cluster/membership/strict-ring.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";

export type Mode = "strict" | "shards" | "ring";

export function startCluster(
  mode: Mode,
  settings: Partial<SettingValues> = {},
  shape: readonly NodePlace[] = mode === "shards" ? SIX : THREE,
): Promise<SimulatedRing> {
  if (mode === "ring")
    return SimulatedRing.start(shape, { ...QUORUM, ...settings }, { disks: true });
  return strictRing(shape, {
    fsync: "always",
    strictShards: mode === "shards",
    ...settings,
  });
}

/** Returns the members, with the leaders of the strict databases first. */
export const leadersFirst = ({ nodes }: SimulatedRing): SimNode[] =>
  nodes.toSorted((one, other) => Number(leads(other)) - Number(leads(one)));

const leads = ({ served }: SimNode) => served!.dispatcher.strict?.group.leads === true;

export class RawClient {
  /** The output that has arrived, with one character for each byte. */
  text = "";
  isClosed = false;
  readonly #stream: ByteStream;

  static connect(ring: SimulatedRing, node: SimNode): Promise<RawClient> {
    return ring.dial(node, (stream) => new RawClient(stream));
  }

  constructor(stream: ByteStream) {
    this.#stream = stream;
    const close = () => {
      this.isClosed = true;
    };
    const received = (bytes: Uint8Array) => {
      this.text += Buffer.from(bytes).toString("latin1");
    };
    stream.start({ received, ended: close, drained() {}, closed: close });
  }

  /** Sends a pipeline. The words of a command are separated by spaces, unless it is an array. */
  send(...commands: readonly (string | readonly string[])[]): void {
    const words = commands.map((one) => (typeof one === "string" ? one.split(" ") : one));
    if (!this.isClosed) this.#stream.write(encodeCommands(words));
  }

  /** Closes the client's side of the connection. Replies still arrive. */
  end(): void {
    this.#stream.end(60_000);
  }
}
