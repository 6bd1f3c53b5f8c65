// What a member is asked for about the keys that it is to tell about, and what it answers.
//
//   body     u8 kind (1 count, 2 scan, 3 random)   u8 database   the view   then for scan: u32 cursor, u32 count,
//            u8 1 and the pattern or 0, u8 1 and the type or 0
//   answer   count: u64   scan: u32 next cursor, the keys   random: a list of one key or none

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { notHere } from "../commands/ring-error.ts";
import type { Topology } from "../placement/topology.ts";
import { GatherView } from "./gather-view.ts";

/** A part of what a member is asked for. */
export type GatherRequest =
  | { readonly kind: "count"; readonly database: number }
  | ScanRequest
  | { readonly kind: "random"; readonly database: number };

export interface ScanRequest {
  readonly kind: "scan";
  readonly database: number;
  readonly cursor: number;
  /** About how many keys to look at. */
  readonly count: number;
  readonly pattern: Uint8Array | undefined;
  readonly type: string | undefined;
}

/** What a scan has found, and where it goes on; 0: nowhere. */
export interface ScanStep {
  readonly next: number;
  readonly keys: readonly Uint8Array[];
}

const KINDS = ["", "count", "scan", "random"] as const;

export function encodeGather(request: GatherRequest, view: GatherView): Uint8Array {
  const writer = new FieldWriter().u8(KINDS.indexOf(request.kind)).u8(request.database);
  view.writeTo(writer);
  if (request.kind !== "scan") return writer.done();
  writer.u32(request.cursor).u32(Math.min(request.count, 0xffffffff));
  if (request.pattern === undefined) writer.u8(0);
  else writer.u8(1).bytes(request.pattern);
  if (request.type === undefined) writer.u8(0);
  else writer.u8(1).text(request.type);
  return writer.done();
}

/** Throws MALFORMED_REQUEST, and NOT_HERE for a kind that is not known. */
export function decodeGather(
  body: Uint8Array,
  topology: Topology,
): { readonly request: GatherRequest; readonly view: GatherView } {
  const reader = new FieldReader(body);
  const kind = KINDS[reader.u8()];
  const database = reader.u8();
  const view = GatherView.readFrom(reader, topology);
  if (kind === "count" || kind === "random") return { request: { kind, database }, view };
  if (kind !== "scan") throw notHere("the target node does not support the request");
  const cursor = reader.u32();
  const count = reader.u32();
  const pattern = reader.u8() === 1 ? reader.bytes() : undefined;
  const type = reader.u8() === 1 ? reader.text() : undefined;
  return { request: { kind, database, cursor, count, pattern, type }, view };
}

export function decodeScan(body: Uint8Array): ScanStep {
  const reader = new FieldReader(body);
  return { next: reader.u32(), keys: reader.list() };
}
