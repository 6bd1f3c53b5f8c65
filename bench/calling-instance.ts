// An application instance for instance-calls.ts. It is started with fork(), and answers each message.

import { load } from "./unexported.ts";

export interface Calls {
  readonly command: readonly string[];
  readonly consistency?: "DC_ONE" | undefined;
  readonly count: number;
}

export interface CallsResult {
  readonly role: string;
  /** The reply to the last call. */
  readonly reply: unknown;
}

const { joinCluster } = await load<typeof import("../dist/runtime/node/exports.js")>("lib/node.js");
const [dynListen, ...discover] = process.argv.slice(2);
const node = await joinCluster({
  data: false,
  discover,
  dynListen: dynListen!,
  secret: "the secret of the benchmark",
  bootstrap: dynListen === discover[0] && { claim: () => true },
  strict: "all",
  // A busy machine must not change the leader between two measurements.
  groupElectionMs: 1000,
});
await node.ready();
process.on("message", async ({ command, consistency, count }: Calls) => {
  let reply: unknown;
  for (let i = 0; i < count; i++) reply = await node.execute(command, { consistency, as: "text" });
  process.send!({ role: node.status().role, reply } satisfies CallsResult);
});
process.send!("ready");
