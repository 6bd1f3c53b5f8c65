// A Durable Object that offline pages connect to with tickets.
import { nodeObject } from "ringlet/workers";

export const Store = nodeObject((env) => ({
  ticketKeys: env.TICKET_SECRET,
  webOrigins: "*",
}));

export default {
  fetch: (request, env) => env.STORE.getByName("store").fetch(request),
};
