// Reads the two XML documents of the S3 API that Ringlet needs: errors and listings.
import type { ListedObject } from "../../../bucket/object-store.ts";

export interface S3Error {
  readonly code: string;
  readonly message: string | undefined;
  readonly region: string | undefined;
}

/** Returns undefined if the body is not an error of the S3 API. */
export function readError(body: Uint8Array | undefined): S3Error | undefined {
  const xml = rootOf(body, "Error") ?? "";
  const code = textOf(xml, "Code");
  if (code === undefined) return undefined;
  return { code, message: textOf(xml, "Message"), region: textOf(xml, "Region") };
}

export interface ListingPage {
  /** The objects, with their whole keys as names. */
  readonly objects: readonly ListedObject[];
  /** The token for the next page, or undefined on the last page. */
  readonly next: string | undefined;
}

/** Returns undefined unless the body is a whole, valid reply to ListObjectsV2. */
export function readListing(body: Uint8Array | undefined): ListingPage | undefined {
  const xml = rootOf(body, "ListBucketResult");
  if (xml === undefined) return undefined;
  const objects: ListedObject[] = [];
  for (const entry of xml.split(/<Contents[\s>]/).slice(1)) {
    const name = textOf(entry, "Key");
    const size = textOf(entry, "Size")?.trim() ?? "";
    if (name === undefined || !/^\d+$/.test(size)) return undefined;
    objects.push({ name, bytes: Number(size) });
  }
  const isTruncated = textOf(xml, "IsTruncated")?.trim();
  if (isTruncated === "false") return { objects, next: undefined };
  const next = textOf(xml, "NextContinuationToken");
  return isTruncated === "true" && next ? { objects, next } : undefined;
}

/** Returns the document if its root element has this name and is closed. */
function rootOf(body: Uint8Array | undefined, name: string): string | undefined {
  const xml = new TextDecoder()
    .decode(body)
    .replace(/^\s*<\?xml[^>]*>/, "")
    .trim();
  return xml.startsWith(`<${name}`) && xml.endsWith(`</${name}>`) ? xml : undefined;
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** Returns the text of the first element with this name. */
function textOf(xml: string, name: string): string | undefined {
  const start = xml.indexOf(`<${name}>`);
  const end = xml.indexOf(`</${name}>`, start);
  if (start === -1 || end === -1) return undefined;
  return xml
    .slice(start + name.length + 2, end)
    .replace(/&(amp|lt|gt|quot|apos|#\d+|#x[\da-fA-F]+);/g, (whole, entity: string) => {
      if (!entity.startsWith("#")) return ENTITIES[entity]!;
      const point = Number(`0${entity.slice(1)}`);
      return point <= 0x10ffff ? String.fromCodePoint(point) : whole;
    });
}
