// An application whose store is in store.mjs. It has no compatibility flags.
import { objectClient, storeClient } from "ringlet/workers/client";
import {
  createSession,
  endSession,
  mayLogIn,
  readSession,
} from "../../../examples/worker-sveltekit/src/sessions.js";

export default {
  async fetch(request, env) {
    const { binding, options } = await request.json();
    const store = options
      ? storeClient(env[binding], options)
      : objectClient(env[binding].getByName("main"));
    const id = await createSession(store, { name: "Zoë" });
    const calls = [readSession(store, id), endSession(store, id), readSession(store, id)];
    const attempts = await Promise.all(Array.from({ length: 7 }, () => mayLogIn(store, id)));
    const ping = await store.fetch(new Request("http://store/ping?_token=sesame"));
    return Response.json({
      session: await Promise.all(calls),
      allowed: attempts.filter(Boolean).length,
      region: ping.headers.get("ringlet-region"),
    });
  },
};
