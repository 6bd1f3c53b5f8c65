// The wire format of gather requests, which ask a member to count, scan or sample the keys that are
// assigned to it, or which of some keys it lacks.
//
//   request    u8 kind (1 count, 2 scan, 3 random, 4 missing), u8 database, the GatherView
//              scan only:  u32 cursor, u32 count,
//                          u8 1 and the pattern, or u8 0
//                          u8 1 and the type, or u8 0
//              missing:    list of keys, u8 1 and the type, or u8 0
//              optional:   u32 topology version, if each key must be reported exactly once
//   response   count:      u64
//              scan:       u32 next cursor, list of keys
//              random:     list of zero or one key
//              missing:    list of the keys that the member lacks, or has with another type
//              The response is empty if keys are moving and the member has another version.

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Topology } from "../../cluster/placement/topology.ts";
import { notHere } from "../commands/ring-error.ts";
import { GatherView } from "./gather-view.ts";

/** A request to one member, without the view that is sent with it. */
export type GatherRequest =
  | { readonly kind: "count"; readonly database: number }
  | ScanRequest
  | { readonly kind: "random"; readonly database: number }
  | MissingRequest;

/** Members of releases up to 0.9.0 refuse this request with NOT_HERE. */
export interface MissingRequest {
  readonly kind: "missing";
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly type: string | undefined;
}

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

const KINDS = ["", "count", "scan", "random", "missing"] as const;

export function encodeGather(
  request: GatherRequest,
  view: GatherView,
  version?: number,
): Uint8Array {
  const writer = new FieldWriter().u8(KINDS.indexOf(request.kind)).u8(request.database);
  view.writeTo(writer);
  if (request.kind === "scan") writeScan(writer, request);
  if (request.kind === "missing") writeType(writer.list(request.keys), request.type);
  if (version !== undefined) writer.u32(version);
  return writer.done();
}

function writeScan(writer: FieldWriter, request: ScanRequest): void {
  writer.u32(request.cursor).u32(Math.min(request.count, 0xffffffff));
  if (request.pattern === undefined) writer.u8(0);
  else writer.u8(1).bytes(request.pattern);
  writeType(writer, request.type);
}

function writeType(writer: FieldWriter, type: string | undefined): void {
  if (type === undefined) writer.u8(0);
  else writer.u8(1).text(type);
}

/** Decodes a request. Throws MALFORMED_REQUEST, or NOT_HERE if the kind is unknown. */
export function decodeGather(
  body: Uint8Array,
  topology: Topology,
): {
  readonly request: GatherRequest;
  readonly view: GatherView;
  readonly version: number | undefined;
} {
  const reader = new FieldReader(body);
  const kind = KINDS[reader.u8()];
  const database = reader.u8();
  const view = GatherView.readFrom(reader, topology);
  const readVersion = () => (reader.isAtEnd ? undefined : reader.u32());
  if (kind === "count" || kind === "random")
    return { request: { kind, database }, view, version: readVersion() };
  const readType = () => (reader.u8() === 1 ? reader.text() : undefined);
  if (kind === "missing") {
    const request = { kind, database, keys: reader.list(), type: readType() };
    return { request, view, version: readVersion() };
  }
  if (kind !== "scan") throw notHere("the target node does not support the request");
  const cursor = reader.u32();
  const count = reader.u32();
  const pattern = reader.u8() === 1 ? reader.bytes() : undefined;
  const type = readType();
  return {
    request: { kind, database, cursor, count, pattern, type },
    view,
    version: readVersion(),
  };
}

export function decodeScan(body: Uint8Array): ScanStep {
  const reader = new FieldReader(body);
  return { next: reader.u32(), keys: reader.list() };
}
