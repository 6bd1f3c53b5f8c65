// A Worker for the startup benchmark, whose Durable Object is the only member of a ring.
import { memberObject } from "../../dist/runtime/workers/member-exports.js";

export const Answering = memberObject(() => ({
  cluster: { rack: "rack1", tokens: "0", advertise: { host: "127.0.0.1", port: 1 }, seeds: [] },
  protectedMode: false,
  requireEncryption: false,
}));

export default { fetch: (request, env) => env.OBJECT.getByName("one").fetch(request) };
