// The wire format of gather requests, which ask a member to count, scan or sample the keys that are
// assigned to it.
//
//   request    u8 kind (1 count, 2 scan, 3 random), u8 database, the GatherView
//              scan only:  u32 cursor, u32 count,
//                          u8 1 and the pattern, or u8 0
//                          u8 1 and the type, or u8 0
//   response   count:      u64
//              scan:       u32 next cursor, list of keys
//              random:     list of zero or one key

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { notHere } from "../commands/ring-error.ts";
import type { Topology } from "../placement/topology.ts";
import { GatherView } from "./gather-view.ts";

/** A request to one member, without the view that is sent with it. */
export type GatherRequest =
  | { readonly kind: "count"; readonly database: number }
  | ScanRequest
  | { readonly kind: "random"; readonly database: number };

export interface ScanRequest {
  readonly kind: "scan";
  readonly database: number;
  readonly cursor: number;
  /** The approximate number of keys to examine. */
  readonly count: number;
  readonly pattern: Uint8Array | undefined;
  readonly type: string | undefined;
}

/** One page of a scan: the keys found and the next cursor, which is 0 at the end. */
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

/** Decodes a request. Throws MALFORMED_REQUEST, or NOT_HERE if the kind is unknown. */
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
