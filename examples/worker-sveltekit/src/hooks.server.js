import { env } from "cloudflare:workers";
import { storeClient } from "ringlet/workers/client";
import { readSession } from "./sessions.js";

export async function handle({ event, resolve }) {
  const store = storeClient(env.STORE, { password: env.TOKEN });
  const id = event.cookies.get("session");
  event.locals.store = store;
  event.locals.user = id ? await readSession(store, id) : undefined;
  return resolve(event);
}
