// A member in a Durable Object that advertises a capability.
import { memberObject } from "ringlet/workers";

export const Member = memberObject((env) => ({
  cluster: {
    rack: "rack2",
    tokens: "0",
    advertise: `127.0.0.1:${env.PORT}`,
    seeds: env.SEEDS,
    secret: env.CLUSTER_SECRET,
  },
  password: "pass",
  // With two racks, there is no default level.
  readConsistency: "dc_one",
  writeConsistency: "dc_one",
  capabilities: [{ name: "colour", supportedValues: ["red", "green", "blue"] }],
}));

export default { fetch: (request, env) => env.MEMBER.getByName("member").fetch(request) };
