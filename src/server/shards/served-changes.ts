/** Reports the changes of this member's shard to the members that poll it. See ShardChanges. */
import type { Runtime } from "../../base/runtime.ts";
import type { RequestHandler } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { ChangeServer } from "../../ring/changes/server.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import { type Answer, done, NOT_RUN } from "./calls.ts";
import type { ServedCall } from "./exchange.ts";

export function changesServer(
  strict: Pick<StrictKeyspace, "changes" | "group">,
  runtime: Pick<Runtime, "after">,
): (served: ServedCall) => Promise<Answer> {
  let poll!: RequestHandler;
  const onRequest = (_kind: number, handler: RequestHandler) => {
    poll = handler;
  };
  new ChangeServer({ port: { onRequest }, streams: strict.changes, runtime });
  const links = new Map<string, number>();
  return (served) =>
    new Promise((resolve, reject) => {
      // A member that has lost its leader receives no writes.
      if (!strict.group.isReady || served.cancelledBy !== undefined) return resolve(NOT_RUN);
      if (!links.has(served.from)) links.set(served.from, links.size);
      served.onSignal = () => resolve(NOT_RUN);
      const request = { link: links.get(served.from)!, body: served.call.body, deadline: 0 };
      const answer = (body: Uint8Array) => resolve(done(concat([Uint8Array.of(0), body])));
      Promise.resolve(poll(request)).then(answer, reject);
    });
}
