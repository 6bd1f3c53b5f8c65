/** Runs this member's share of a search command, for this member and for the others. */
import { RingletError } from "../../base/errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { HALF_WRITTEN } from "../../base/outcome-texts.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { isError } from "../../engine/encoded-replies.ts";
import { errorText } from "../../engine/error-text.ts";
import type { Scope } from "../../search/index/view.ts";
import type { Work } from "../../search/source.ts";
import { Deadline } from "../../search/table/deadline.ts";
import { CommandError } from "../../store/command.ts";
import type { Steps } from "../../store/slices/steps.ts";
import { notHere } from "../commands/ring-error.ts";
import { lagsOf } from "./assignment.ts";
import type { EngineParts, MemberParts } from "./search-ring.ts";
import { SEARCH_FAILED, ShareCodec, type ShareRequest } from "./share-request.ts";
import { copySilentWrites } from "./silent-members.ts";
import type { Reports, Survey } from "./survey.ts";
import { holdsRanges, scopeOf, type TokenRange } from "./token-ranges.ts";
import { awaited } from "./waiting.ts";

const DEL = fromLatin1("DEL");
const MAX_CACHED_SCOPES = 16;

export class ShareServer {
  readonly #parts: MemberParts & EngineParts;
  readonly #survey: Survey;
  /** An index maintains its totals per scope function, so equal ranges must get the same one. */
  readonly #scopes = new Map<string, Scope | undefined>();

  constructor(parts: MemberParts & EngineParts, survey: Survey) {
    this.#parts = parts;
    this.#survey = survey;
    const codec = new ShareCodec(parts.settings);
    parts.ring.onRequest(REQUEST_KIND.searchShare, async ({ body }) =>
      codec.encode(await this.serve(codec.decode(body) as ShareRequest)),
    );
  }

  /**
   * Rejects with NOT_HERE if another replica should be asked, and otherwise with SEARCH_FAILED.
   * `surveyed` is the survey that this member has already taken for the command, if any.
   */
  async serve(request: ShareRequest, surveyed?: Reports): Promise<unknown> {
    const { ring, log } = this.#parts;
    const { client, ranges, maxLag } = request;
    if (maxLag !== undefined) {
      const reports = surveyed ?? (await this.#survey.take());
      const lag = lagsOf(ring.topology, reports).get(ring.topology.self.index)!;
      if (lag > maxLag) throw notHere("the target node may have missed writes");
      if (client.readLevel !== "DC_ONE") await copySilentWrites(this.#parts, reports);
    }
    this.#requireRanges(ranges);
    const result = await this.#inSlices(this.#run(request)).catch((error: unknown) => {
      throw new RingletError(SEARCH_FAILED, errorText(error, { command: "search", log }));
    });
    // A range that has moved away in the meantime may have been deleted before it was read.
    this.#requireRanges(ranges);
    return result;
  }

  #requireRanges(ranges: readonly TokenRange[]): void {
    const { ring } = this.#parts;
    if (ring.isFenced) throw notHere("the target node is still copying its data");
    if (!holdsRanges(ring.placement, ranges)) throw notHere("a range is moving to another member");
  }

  #run(request: ShareRequest): Work<unknown> {
    const { engine, operations, runtime } = this.#parts;
    const { client, index, ranges, task } = request;
    const scope = this.#scopeOf(ranges);
    if (task.kind === "deleteDocuments") return this.#deleteDocuments(request, scope);
    const operation = operations[task.operation];
    if (operation === undefined) throw notHere("the target node does not support the request");
    const deadline = new Deadline(runtime, task.timeoutMs);
    return deadline.limit(
      engine.indexes.run(client.database, index, operation, task.input, { scope, deadline }),
    );
  }

  /** Finds the keys in this member's table, and deletes them as the client's DEL would. */
  *#deleteDocuments({ client, index }: ShareRequest, scope: Scope | undefined): Work<void> {
    const { engine, coveredKeys, commands, store } = this.#parts;
    for (const found of coveredKeys(store, client.database, index)) {
      const keys = found.filter((key) => scope?.(engine.indexes.tokenOf(key)) !== false);
      yield;
      if (keys.length === 0) continue;
      const args = [DEL, ...keys.map((key) => fromLatin1(key))];
      const reply = yield* awaited(commands.run({ name: "del", args, client })!);
      if (!isError(reply)) continue;
      const cause = latin1(reply.subarray(1, -2)).replace(HALF_WRITTEN, "");
      throw new CommandError(`${cause}; some documents of the index may not have been deleted`);
    }
  }

  async #inSlices(work: Work<unknown>): Promise<unknown> {
    const { engine, slicer } = this.#parts;
    let result: unknown;
    function* collect(): Steps {
      result = yield* work;
    }
    const steps = engine.betweenScripts(collect());
    while (!(await slicer.next(steps, () => false)));
    return result;
  }

  #scopeOf(ranges: readonly TokenRange[]): Scope | undefined {
    const name = ranges.join();
    if (!this.#scopes.has(name)) {
      if (this.#scopes.size === MAX_CACHED_SCOPES) this.#scopes.clear();
      this.#scopes.set(name, scopeOf(this.#parts.ring.placement, ranges));
    }
    return this.#scopes.get(name);
  }
}
