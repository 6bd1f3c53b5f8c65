/**
 * A member's part in the "fencing" step of a conversion. The coordinator runs each check on all
 * members before the next one. A request of REQUEST_KIND.conversion is a Check as JSON, and the
 * response is the member's objection as text, which is empty if it has none.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import { sleep } from "../../base/sleep.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import type { ConversionParts } from "./conversion-parts.ts";

export interface Check {
  /**
   * - empty: the database is empty. This comes before the fence, so that most refusals delay nobody.
   * - fenced: the member has fenced the database, and has stored the document that says so.
   * - drained: the writes that the member has started have reached all their replicas.
   * - confirmed: the database is still fenced, and is empty also on disk.
   * - serving: the member serves the database as a strict database.
   * - flushed: no check. The response shows that the sender's earlier frames have been applied.
   */
  readonly is: "empty" | "fenced" | "drained" | "confirmed" | "serving" | "flushed";
  readonly id: string;
  readonly database: number;
}

/** How long a member waits for one condition, in ms. */
export const WAIT_MS = 8000;
const POLL_MS = 10;

/** Resolves to the member's objection as the predicate of a sentence, or to "". */
export async function check(parts: ConversionParts, asked: Check): Promise<string> {
  const { node, dispatcher } = parts;
  const { is, id, database } = asked;
  const { keeper } = node.ring!;
  const isFenced = () => keeper.document.conversion?.id === id;
  switch (is) {
    case "empty":
      // If a member fails during the fence, the votes of all others may be needed to lift it.
      if (!(await until(parts, () => !keeper.decisions.lacksVotes))) {
        return "has restarted and cannot vote yet: try again in a few seconds";
      }
      return contentOf(parts, database);
    case "fenced":
      if (!(await until(parts, isFenced))) return NOT_FENCED;
      return keeper.persist().then(
        () => "",
        () => NO_DISK,
      );
    case "drained":
      return isFenced() ? drain(parts, asked) : NOT_FENCED;
    case "confirmed":
      // A deletion that is not on disk could be undone by a crash.
      if ((await node.persisted?.sync()) === false) return NO_DISK;
      return isFenced() ? contentOf(parts, database) : NOT_FENCED;
    case "serving": {
      const serves = () => dispatcher.keyspaces.of(database).group?.isReady === true;
      return (await until(parts, serves)) ? "" : "does not serve the database yet";
    }
    default:
      return "";
  }
}

const NOT_FENCED = "has not fenced the database: try again";
const NO_DISK = "cannot write to its disk: see its log";

function contentOf({ node, dispatcher }: ConversionParts, database: number): string {
  const { size } = node.store.databases[database]!;
  if (size > 0) {
    return `has ${size} ${size === 1 ? "key" : "keys"} in it: choose an empty database, or delete the keys with FLUSHDB`;
  }
  if (dispatcher.ring!.search?.catalog.names(database).length) {
    return "has a search index in it: drop the index with FT.DROPINDEX, and create it again afterwards";
  }
  if (dispatcher.ring!.search?.catalog.of(database).words.count) {
    return "has a spelling dictionary in it: remove it with FLUSHDB, and add its words again afterwards";
  }
  return node.ring!.isFenced ? "is still copying its data: try again when it is ready" : "";
}

async function drain(parts: ConversionParts, asked: Check): Promise<string> {
  const ring = parts.node.ring!;
  const fence = parts.dispatcher.fence!;
  fence.drain();
  if (!(await until(parts, () => fence.isDrained))) {
    return "is still running a client's command: see CLIENT LIST, and try again";
  }
  // A write is acknowledged before all replicas have it. Links deliver in order.
  const others = ring.topology.members.filter((member) => member !== ring.topology.self);
  const flushed = { ...asked, is: "flushed" } as const;
  const responses = await Promise.allSettled(others.map((member) => ask(parts, member, flushed)));
  if (responses.some(({ status }) => status === "rejected")) {
    return "cannot reach all other members: see ringlet status";
  }
  ring.hints.take();
  const isSettled = () => !ring.isCatchingUp && !others.some((member) => ring.owesWrites(member));
  return (await until(parts, isSettled))
    ? ""
    : "is still exchanging missed writes with other members: try again later";
}

/** Sends a check to another member. Rejects like RingPort.request(). */
export const ask = ({ node }: ConversionParts, member: Member, asked: Check): Promise<Uint8Array> =>
  node.ring!.request(
    member,
    REQUEST_KIND.conversion,
    fromLatin1(JSON.stringify(asked)),
    2 * WAIT_MS,
  );

/** Resolves to true when the condition holds, or to false after WAIT_MS. */
export async function until({ node }: ConversionParts, holds: () => boolean): Promise<boolean> {
  const { runtime } = node;
  const deadline = runtime.monotonic() + WAIT_MS;
  while (!holds()) {
    if (runtime.monotonic() > deadline || node.ring!.isClosed) return false;
    await sleep(runtime, POLL_MS);
  }
  return true;
}
