/**
 * Reports that the strict databases have restarted empty, because no member had their Raft log. The
 * member that starts the new log notifies the others, so that each of them logs the loss and shows it
 * in its status. The notice has a channel of its own.
 */
import type { MemberParts } from "./member-parts.ts";

type Parts = Pick<MemberParts, "fullName" | "links" | "log" | "runtime" | "settings" | "shard">;

const NOTICE = Uint8Array.of(0);

export class EmptyRestart {
  readonly #parts: Parts;
  readonly #channel: string;
  /** The time of the last empty restart while this process was running, in ms since the epoch. */
  at: number | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#channel = `${parts.fullName}\nempty`;
  }

  start(): void {
    this.#parts.links.onPacket(this.#channel, () => this.#note());
  }

  announce(): void {
    const { links } = this.#parts;
    this.#note();
    for (const peer of links.up) links.send(peer, this.#channel, NOTICE);
  }

  #note(): void {
    const { log, runtime, settings } = this.#parts;
    if (settings.get("bucket") !== "") {
      // The new table stays closed to clients until the bucket has been checked.
      log.warn(
        "No member has the Raft log of the strict databases. The cluster serves no clients while its bucket has a backup that is not restored.",
      );
      return;
    }
    this.at = runtime.now();
    const shard = this.#parts.shard?.();
    log.warn(
      shard === undefined
        ? "The strict databases restart empty, because no member has their Raft log. All earlier data is lost."
        : `Shard ${shard} restarts empty, because none of its members has its Raft log. All earlier keys in its slots are lost.`,
    );
  }
}
