import { nodeObject } from "ringlet/workers/standalone";

export const Store = nodeObject((env) => ({ password: env.TOKEN }));

export default { fetch: (request, env) => env.STORE.getByName("main").fetch(request) };
