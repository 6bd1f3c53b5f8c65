// A Worker for the startup benchmark, whose Durable Object is a standalone node.
import { nodeObject } from "../../dist/runtime/workers/member-exports.js";

export const Answering = nodeObject(() => ({ protectedMode: false }));

export default { fetch: (request, env) => env.OBJECT.getByName("one").fetch(request) };
