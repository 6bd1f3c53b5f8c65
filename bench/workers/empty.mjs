// The baseline Worker for the startup benchmark: a Durable Object that only returns a fixed
// response.
import { DurableObject } from "cloudflare:workers";

export class Answering extends DurableObject {
  fetch() {
    return new Response('{"result":"OK"}');
  }
}

export default { fetch: (request, env) => env.OBJECT.getByName("one").fetch(request) };
