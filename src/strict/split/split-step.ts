/**
 * The steps of a split in the Raft log. A step is the body of a "split" entry, and starts with a u8
 * from KINDS.
 *
 *     decide   text: the Decision as JSON
 *     delete   u8 database   list of keys: deletes keys of the other shard
 *     clean    u32 version of the slots: no key of the other shard is left
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { ShardOrigin } from "../../cluster/membership/document.ts";
import type { SlotSpan } from "../shards/owned-slots.ts";

/** The outcome of a split. Only the first decision about a split takes effect. */
export interface Decision {
  /** See ShardSplit. */
  readonly id: number;
  /** The shard number and slots of this log after the split. Omitted if it is cancelled. */
  readonly owns?: { readonly shard: number; readonly ranges: readonly SlotSpan[] } | undefined;
  /** Where the new shard's log branches off. Set only in the log of the shard that was split. */
  readonly origin?: ShardOrigin | undefined;
}

export type SplitStep =
  | ({ readonly kind: "decide" } & Decision)
  | { readonly kind: "delete"; readonly database: number; readonly keys: readonly Uint8Array[] }
  | { readonly kind: "clean"; readonly version: number };

const KINDS = ["decide", "delete", "clean"] as const;

export function encodeStep(step: SplitStep): Uint8Array {
  const writer = new FieldWriter().u8(KINDS.indexOf(step.kind));
  switch (step.kind) {
    case "decide":
      return writer.text(JSON.stringify([step.id, step.owns, step.origin])).done();
    case "delete":
      return writer.u8(step.database).list(step.keys).done();
    case "clean":
      return writer.u32(step.version).done();
  }
}

export function decodeStep(bytes: Uint8Array): SplitStep {
  const reader = new FieldReader(bytes);
  const kind = KINDS[reader.u8()]!;
  switch (kind) {
    case "decide": {
      const [id, owns, origin] = JSON.parse(reader.text());
      return { kind, id, owns: owns ?? undefined, origin: origin ?? undefined };
    }
    case "delete":
      return { kind, database: reader.u8(), keys: reader.list() };
    case "clean":
      return { kind, version: reader.u32() };
  }
}
