// Answers DBSIZE, RANDOMKEY and short SCANs at once if this member is the teller of all keys. The
// replies and cursors are those of gather.ts, which handles all other cases.

import { fromLatin1 } from "../../base/latin1.ts";
import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { readCursor, readScanOptions } from "../../commands/scan-options.ts";
import { isError, itemEnd } from "../../engine/encoded-replies.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { RunOptions } from "../commands/local-commands.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { SCAN_START, ScanCursors } from "./scan-cursor.ts";
import { ScanWalk } from "./scan-walk.ts";
import { needsWitnesses } from "./witnesses.ts";

/** A SCAN with a higher COUNT must yield to other clients. */
const MAX_SCAN_COUNT = 1000;
/** The offset of the cursor in the reply to SCAN, after "*2\r\n". */
const CURSOR_AT = 4;

export class OwnKeys {
  readonly #context: RingContext;
  /** The mark of this member's cursors, and what it was computed from. */
  #marked = { holding: "", marks: 0, mark: 0 };

  constructor(context: RingContext) {
    this.#context = context;
  }

  /** Writes the reply to a command and returns true, or does nothing. Throws CommandError. */
  answers(
    name: string,
    args: Arguments,
    options: RunOptions & { readonly readLevel: ConsistencyLevel },
    reply: RespWriter,
  ): boolean {
    const { local, port } = this.#context;
    if (!this.#tellsAll()) return false;
    if (name === "scan")
      return !needsWitnesses(port.sets, options.readLevel) && this.#scans(args, options, reply);
    if (name !== "dbsize" && name !== "randomkey") return false;
    reply.raw(local.runInPlace(local.get(name)!, args, options));
    return true;
  }

  /** Returns true if this member serves reads, and is the only member of its rack. */
  #tellsAll(): boolean {
    const { port } = this.#context;
    const { self, members, moving } = port.topology;
    if (port.isStarting || port.isFenced || port.refusal !== undefined) return false;
    if (moving !== undefined || !port.isReadable(self) || !port.isUp(self)) return false;
    if (!port.sets[0]?.local.includes(self) || port.incomplete?.has(self)) return false;
    return members.every(
      (one) => one === self || one.rack !== self.rack || one.datacenter !== self.datacenter,
    );
  }

  #scans(args: Arguments, options: RunOptions, reply: RespWriter): boolean {
    const { local, port, store } = this.#context;
    const cursor = readCursor(args, 1);
    if (readScanOptions(args, 2, "type").count > MAX_SCAN_COUNT) return false;
    const cursors = new ScanCursors(port.topology, cursor);
    const member = port.topology.self.index;
    const mark = this.#markAmong(cursors.marks);
    const place = cursor === SCAN_START ? { member, mark, local: 0 } : cursors.decode(cursor);
    if (place?.member !== member || place.mark !== mark) return false;
    const words = args.copy();
    words[1] = fromLatin1(String(store.walker.cursor(place.local)));
    const page = local.runInPlace(local.get("scan")!, words, options);
    if (isError(page)) return false;
    const next = store.walker.lastPlace;
    reply.array(2);
    reply.latin1(String(next === 0 ? SCAN_START : cursors.encode({ member, mark, local: next })));
    reply.raw(page.subarray(itemEnd(page, CURSOR_AT)));
    return true;
  }

  #markAmong(marks: number): number {
    const { port } = this.#context;
    const holding = port.holdingOf(port.topology.self);
    if (this.#marked.holding !== holding || this.#marked.marks !== marks) {
      const walk = new ScanWalk(port, { surely: () => true, perhaps: () => true });
      this.#marked = { holding, marks, mark: walk.markOf(walk.first(), marks) };
    }
    return this.#marked.mark;
  }
}
